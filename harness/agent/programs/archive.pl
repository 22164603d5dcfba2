#!/usr/bin/perl
# Writes a file or directory of a container to stdout as a tar archive.
#
#     archive.pl PID PATH
#
# PATH is resolved under the root directory of the process PID. As in node.pl, symbolic links cannot lead to files on
# the host machine.
#
# Databases preallocate their logs, so large blocks of zeros at the end of a file are omitted. The pax record
# `LABRYS.zeros` then gives the number of omitted bytes.
use strict;
use warnings;
use Fcntl ':mode';
use constant BLOCK => 1 << 20;
use constant ZEROS => "\0" x BLOCK;

my ($pid, $path) = @ARGV;
binmode STDOUT;
chroot "/proc/$pid/root" and chdir '/' or die "the node’s container has exited\n";
$path =~ s{/+$}{};
my ($parent, $name) = $path =~ m{^(.*/)([^/]+)$} or die "$path is not the path of a file\n";
chdir $parent or die "$parent: $!\n";
add($name);
write_all("\0" x 1024);

sub add {
    my ($name) = @_;
    my @about = lstat $name or do { return if $name =~ m{/}; die "$path: $!\n" };
    my ($mode, $size) = @about[2, 7];
    if (S_ISDIR($mode)) {
        header("$name/", 5, 0, $mode);
        opendir(my $folder, $name) or die "$name: $!\n";
        add("$name/$_") for sort grep { !/^\.\.?$/ } readdir $folder;
    } elsif (S_ISREG($mode)) {
        open(my $file, '<:raw', $name) or return;
        if (my $zeros = final_zeros($file, $size)) {
            header('pax', 'x', 37, 0);
            write_all(pack 'a512', sprintf "37 LABRYS.zeros=%020d\n", $zeros);
            $size -= $zeros;
        }
        header($name, 0, $size, $mode);
        my $left = $size;
        while ($left > 0) {
            # A log file may shrink or grow while it is being read, so write exactly as many bytes as the header
            # announced.
            my $read = sysread($file, my $bytes, $left < 65536 ? $left : 65536);
            $bytes = "\0" x ($left < 65536 ? $left : 65536) unless $read;
            write_all($bytes);
            $left -= length $bytes;
        }
        write_all("\0" x (-$size % 512));
    } else {
        # Write only a header for links and special files. A link's target is omitted, because the harness never reads
        # it.
        header($name, S_ISLNK($mode) ? 2 : S_ISFIFO($mode) ? 6 : S_ISBLK($mode) ? 4 : 3, 0, $mode);
    }
}

# Returns the number of zero bytes at the end of a file, rounded down to whole blocks, and rewinds the file.
sub final_zeros {
    my ($file, $size) = @_;
    my ($zeros, $bytes) = 0;
    $zeros += BLOCK while $size - $zeros >= BLOCK
        && sysseek($file, $size - $zeros - BLOCK, 0) && sysread($file, $bytes, BLOCK) && $bytes eq ZEROS;
    sysseek($file, 0, 0);
    return $zeros;
}

sub header {
    my ($name, $type, $size, $mode) = @_;
    if (length $name > 100) {
        header('././@LongLink', 'L', length $name, 0);
        write_all($name . "\0" x (-length($name) % 512));
    }
    my $octal_size = $size < 8 ** 11 ? sprintf('%011o', $size) . "\0" : "\x80\0\0\0" . pack('Q>', $size);
    my $header = pack 'a100 a8 a8 a8 a12 a12 a8 a1 a100 a8 a247', substr($name, 0, 100), sprintf('%07o', $mode & 0777),
        '0000000', '0000000', $octal_size, '00000000000', ' ' x 8, $type, '', "ustar  \0", '';
    substr($header, 148, 8) = sprintf "%06o\0 ", unpack '%32C*', $header;
    write_all($header);
}

sub write_all { my ($bytes) = @_; while ($bytes ne '') { substr($bytes, 0, syswrite(STDOUT, $bytes) // exit 1) = '' } }
