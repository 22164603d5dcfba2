# The agent's commands for collecting the files to which programs write their assertions.
#
#     watch-assertions PID PATH NAME
#                                 Create the world-writable directory PATH under PID's root directory. NAME is the file
#                                 in that directory which SDKs truncate. NUMBER identifies the directory, and LEASED
#                                 is 1 if the file has a lease. -> ok NUMBER LEASED
#     take-assertions ALL         Return the data written to `*.json` and `*.jsonl` files in the watched directories
#                                 since the last call. Unless ALL is 1, files that have been idle for a long time are
#                                 checked only occasionally. -> ok (FOLDER FILE CONTENT)...
#
# PATH and CONTENT are encoded in hexadecimal, with an x as a prefix.
#
# Most SDKs truncate their output file when a process starts, so every process needs its own file. To achieve this, the
# agent keeps an empty file called NAME and holds a lease on it (see fcntl(2)). When a process opens the file for
# writing, the kernel blocks the process and sends SIGIO to the agent. The agent then renames the file, puts a new one
# in its place, and lets the process continue. If leases are not available, the agent moves a file aside when it first
# sees it.
#
# The programs under test could replace anything in the directory, so the agent accesses directories through open
# handles and does not follow symbolic links.
package Assertions;
use strict;
use warnings;
use Fcntl qw(O_RDONLY O_CREAT O_EXCL O_NOFOLLOW O_NONBLOCK F_RDLCK F_UNLCK);
use POSIX ();
use constant { MOST_BYTES => 1 << 18, IDLE_ROUNDS => 50, ROUNDS_BETWEEN_LOOKS => 10 };
use constant { SET_LEASE => 1024, GET_LEASE => 1025 };
# The maximum number of file leases (see fcntl(2)) that the agent takes per directory. A lease lets the agent replace
# the output file before a new process truncates it. Some programs reopen the file to append each line, and without
# this limit a lease would delay every line.
use constant MOST_LEASES => 2000;
# The maximum number of one-millisecond waits for processes to stop after they have been sent SIGSTOP.
use constant MOST_WAITS => 200;

my @folders;    # The watched directories: { incoming, seen, name, lease, leases, files => [{ offset, active }] }
my $round = 0;

my $on_lease_break = POSIX::SigAction->new(\&replace_opened_files, POSIX::SigSet->new, POSIX::SA_RESTART());
$on_lease_break->safe(1);
POSIX::sigaction(POSIX::SIGPOLL(), $on_lease_break);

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
    my $seen = open_folder(path_of($incoming) . '/seen', 0777);
    push @folders, { incoming => $incoming, seen => $seen, name => $_[2], leases => 0, files => [] };
    lease_new_file($folders[-1]);
    return ($#folders, $folders[-1]{lease} ? 1 : 0);
}

# Atomically replaces the output file in a watched directory with an empty file. If the file system supports leases
# (see fcntl(2)), it also takes a lease on the new file, so that the agent is notified when a process opens the file
# for writing.
sub lease_new_file {
    my ($folder) = @_;
    my $incoming = path_of($folder->{incoming});
    sysopen(my $file, "$incoming/next", O_RDONLY | O_CREAT | O_EXCL) or return;
    chmod 0666, $file;
    $folder->{lease} = $file if $folder->{leases}++ < MOST_LEASES && fcntl($file, SET_LEASE, F_RDLCK);
    rename "$incoming/next", "$incoming/$folder->{name}";
}

sub replace_opened_files {
    local ($!, $_);
    for my $folder (grep { $_->{lease} && fcntl($_->{lease}, GET_LEASE, 0) == F_UNLCK } @folders) {
        my ($opened, $incoming) = (delete $folder->{lease}, path_of($folder->{incoming}));
        lease_new_file($folder) if link "$incoming/$folder->{name}", sprintf('%s/opened-%04d.jsonl', $incoming, $folder->{leases});
        my (undef, @others) = blocked_by_lease((stat $opened)[1]);
        # Processes that opened the file at the same time would overwrite each other's lines. Stop and resume all but
        # the first of them, which makes the kernel restart their open calls, so that they get the new file.
        kill 'STOP', @others;
        for (1 .. MOST_WAITS) { last unless grep { is_moving($_) } @others; select(undef, undef, undef, 0.001) }
        kill 'CONT', @others;
        fcntl($opened, SET_LEASE, F_UNLCK);
    }
}

# Returns true if the process has a thread that has neither stopped nor exited.
sub is_moving {
    my ($pid) = @_;
    return grep { my $file; open($file, '<', $_) && (<$file> // '') =~ /.*\) [RSD] /s } glob "/proc/$pid/task/*/stat";
}

# Returns the IDs of the processes that are blocked by the agent's lease on the file with this inode. See
# proc_locks(5).
sub blocked_by_lease {
    my ($inode) = @_;
    open(my $file, '<', '/proc/locks') or return;
    my $locks = join '', <$file>;
    my ($number) = $locks =~ /^(\d+): LEASE +\w+ +\w+ +$$ \w+:\w+:$inode /m or return;
    return $locks =~ /^$number: +-> LEASE +BREAKER +\w+ +([1-9]\d*) /mg;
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
            next if $name eq $folders[$number]{name} && $folders[$number]{lease} && -z "$incoming/$name";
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
    # If two processes opened the same file before the agent moved it aside, one of them may have truncated it. In that
    # case, read the file again from the start.
    $file->{offset} = 0 if $size < $file->{offset};
    sysopen(my $handle, $path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK) or return undef;
    sysseek($handle, $file->{offset}, 0);
    my $length = sysread($handle, my $content, MOST_BYTES) or return undef;
    $file->{offset} += $length;
    return $content;
}

return { 'watch-assertions' => \&watch, 'take-assertions' => \&take };
