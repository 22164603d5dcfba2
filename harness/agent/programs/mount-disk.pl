#!/usr/bin/perl
# Mounts labfs in the mount namespace of another process, and runs it.
#
#     mount-disk.pl LABFS PID FOLDER MOUNTPOINT
#
# FOLDER and MOUNTPOINT are paths as the process PID sees them. That process's container does not need any privileges.
# The file system is unmounted when labfs exits.
use strict;
use warnings;
use Errno;
use Fcntl;
use POSIX ();

my ($labfs, $pid, $folder, $mountpoint) = @ARGV;
my ($SETNS, $MOUNT, $UMOUNT, $PRLIMIT) = (POSIX::uname())[4] eq 'x86_64' ? (308, 165, 166, 302) : (268, 40, 39, 261);
use constant { NEWNS => 0x20000, NOSUID_NODEV => 6, DETACH => 2, OPEN_FILES => 7 };
# Keep file descriptors open across exec, so that labfs inherits the FUSE device.
$^F = 255;
$SIG{$_} = 'IGNORE' for qw(INT HUP QUIT PIPE);

# labfs keeps many files open, but containerd 2 starts containers with a soft limit of 1,024. Raise it to the hard limit.
my $limits = "\0" x 16;
if (syscall($PRLIMIT, 0, OPEN_FILES, 0, $limits) == 0) {
    $limits = substr($limits, 8) x 2;
    syscall($PRLIMIT, 0, OPEN_FILES, $limits, 0);
}

sysopen(my $device, '/dev/fuse', O_RDWR) or die "/dev/fuse: $!\n";
open(my $namespace, '<', "/proc/$pid/ns/mnt") or die "container: $!\n";
in_place(sub {
    mkdir $mountpoint or $!{EEXIST} or die "$mountpoint: $!\n";
    my $options = 'fd=' . fileno($device) . ',rootmode=40000,user_id=0,group_id=0,allow_other,default_permissions';
    # Perl's syscall does not accept constant strings, so put them in variables.
    my ($source, $type) = ('labfs', 'fuse');
    syscall($MOUNT, $source, $mountpoint, $type, NOSUID_NODEV, $options) == 0 or die "mount: $!\n";
}) or exit 1;
my $status = system { $labfs } $labfs, "/proc/$pid/root$folder", '/dev/fd/' . fileno $device;
in_place(sub { syscall($UMOUNT, $mountpoint, DETACH) });
exit($status >> 8);

# Calls `act` in the target process's mount namespace, and returns whether it succeeded.
sub in_place {
    my ($act) = @_;
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        eval { syscall($SETNS, fileno $namespace, NEWNS) == 0 or die "setns: $!\n"; $act->() };
        print STDERR $@;
        POSIX::_exit($@ ? 1 : 0);
    }
    waitpid $child, 0;
    return $? == 0;
}
