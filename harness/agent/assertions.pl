# Collects the files to which programs write their assertions. Part of the agent.
#
#   watch-assertions PID PATH     create the folder PATH in PID's root folder, writable for all -> ok NUMBER of the folder
#   take-assertions ALL           -> ok (FOLDER FILE CONTENT)...: what has been written to the files `*.json` and `*.jsonl` of
#                                 these folders since the last call. Unless ALL is 1, files that have long been idle are
#                                 looked at only now and then.
#
# PATH and CONTENT are hexadecimal, and start with an x.
#
# Most SDKs truncate their file when a process starts. So each file is moved aside as soon as it is seen. The process that has it
# open goes on writing to it there, and the next process creates a new one.
#
# The programs may replace anything in the folder. So folders are used through open handles, and links are not followed.
package Assertions;
use strict;
use warnings;
use Fcntl qw(O_RDONLY O_NOFOLLOW O_NONBLOCK);
use constant { MOST_BYTES => 1 << 18, IDLE_ROUNDS => 50, ROUNDS_BETWEEN_LOOKS => 10 };

my @folders;    # { incoming, seen, files => [{ offset, active }] }
my $round = 0;

sub path_of { '/proc/self/fd/' . fileno($_[0]) }

sub open_folder {
    my ($path, $mode) = @_;
    mkdir $path or die "$path: $!\n";
    sysopen(my $handle, $path, O_RDONLY | O_NOFOLLOW) or die "$path: $!\n";
    chmod $mode, $handle;
    return $handle;
}

sub watch {
    my ($pid, $path) = ($_[0], pack 'H*', substr $_[1], 1);
    my $incoming = open_folder("/proc/$pid/root$path", 0777);
    push @folders, { incoming => $incoming, seen => open_folder(path_of($incoming) . '/seen', 0777), files => [] };
    return $#folders;
}

sub take {
    my ($is_all) = @_;
    my @found;
    $round++;
    for my $number (0 .. $#folders) {
        my ($incoming, $seen) = map { path_of($_) } @{ $folders[$number] }{qw(incoming seen)};
        my $files = $folders[$number]{files};
        opendir(my $names, $incoming) or next;
        for my $name (sort grep { /\.jsonl?\z/ } readdir $names) {
            push @$files, { offset => 0, active => $round } if rename "$incoming/$name", "$seen/" . @$files;
        }
        for my $i (0 .. $#$files) {
            my $file = $files->[$i];
            next unless $is_all || $round - $file->{active} < IDLE_ROUNDS || ($round + $i) % ROUNDS_BETWEEN_LOOKS == 0;
            my $content = new_content("$seen/$i", $file) // next;
            $file->{active} = $round;
            push @found, $number, $i, 'x' . unpack 'H*', $content;
        }
    }
    return @found;
}

sub new_content {
    my ($path, $file) = @_;
    my $size = (lstat $path)[7];
    return undef if !-f _ || $size == $file->{offset};
    # Two processes had opened it before it was moved.
    $file->{offset} = 0 if $size < $file->{offset};
    sysopen(my $handle, $path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK) or return undef;
    sysseek($handle, $file->{offset}, 0);
    my $length = sysread($handle, my $content, MOST_BYTES) or return undef;
    $file->{offset} += $length;
    return $content;
}

return { 'watch-assertions' => \&watch, 'take-assertions' => \&take };
