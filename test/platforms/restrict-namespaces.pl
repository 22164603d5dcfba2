#!/usr/bin/perl
# Runs a command as an ordinary user on a machine that restricts user namespaces. The restriction is real, but it
# applies only to the command, which runs in a user namespace of its own.
#
#     restrict-namespaces.pl RESTRICTION COMMAND...
#
#     id-map              `unshare` succeeds, but the ID map cannot be written, as on Ubuntu 24.04.
#     capabilities        The ID map can be written too, but mounting /proc fails, as it does under some AppArmor rules.
#     max-namespaces      user.max_user_namespaces is 0.
#     userns-clone        `unshare` fails, as it does with Debian's kernel.unprivileged_userns_clone=0.
#     seccomp             `unshare` fails, and no setting explains why, as in a container.
use strict;
use warnings;
use Config;

my ($UNSHARE, $MOUNT, $PRCTL) = $Config{archname} =~ /^x86_64/ ? (272, 165, 157) : (97, 40, 167);
use constant { NEWNS => 0x20000, NEWUSER => 0x10000000, MOUNT_SETATTR => 442, SET_SECCOMP => 22 };

my ($restriction, @command) = @ARGV;
my ($uid, $gid) = ($>, $) + 0);
syscall($UNSHARE, NEWUSER | NEWNS) == 0 or die "unshare: $!\n";
write_file('/proc/self/setgroups', 'deny');
write_file('/proc/self/uid_map', "1000 $uid 1");
write_file('/proc/self/gid_map', "1000 $gid 1");

my %restrictions = (
    'id-map'         => sub { show_setting(apparmor_restrict_unprivileged_userns => 1); make_read_only('/proc') },
    # The kernel refuses to mount a new /proc while a part of the old one is covered.
    capabilities     => sub { show_setting(apparmor_restrict_unprivileged_userns => 1) },
    'max-namespaces' => sub { write_file('/proc/sys/user/max_user_namespaces', 0) },
    'userns-clone'   => sub { show_setting(unprivileged_userns_clone => 0); forbid_unshare() },
    seccomp          => \&forbid_unshare,
);
($restrictions{$restriction} // die "unknown restriction $restriction\n")->();
delete $ENV{LABRYS_NAMESPACE};
# The process loses its capabilities here, because its user ID is not 0.
exec { $command[0] } @command or die "$command[0]: $!\n";

# Covers /proc/sys/kernel with a copy that has one more setting.
sub show_setting {
    my ($name, $value) = @_;
    my %settings = map { open(my $file, '<', $_); ($_ => scalar(<$file>) // '') } grep { -r }
        map { "/proc/sys/kernel/$_" } qw(osrelease ostype hostname pid_max random/boot_id);
    my ($type, $target) = ('tmpfs', '/proc/sys/kernel');
    syscall($MOUNT, $type, $target, $type, 0, 0) == 0 or die "mount $target: $!\n";
    mkdir "$target/random";
    write_file($_, $settings{$_}) for keys %settings;
    write_file("$target/$name", "$value\n");
}

sub make_read_only {
    my ($path, $attributes) = ($_[0], pack('Q4', 1, 0, 0, 0));
    syscall(MOUNT_SETATTR, -1, $path, 0, $attributes, length $attributes) == 0 or die "mount_setattr $path: $!\n";
}

# Installs a seccomp filter that loads the number of each system call, and returns EPERM for unshare.
sub forbid_unshare {
    my $filter = pack('(S C C L)*', 0x20, 0, 0, 0, 0x15, 0, 1, $UNSHARE, 0x06, 0, 0, 0x50001, 0x06, 0, 0, 0x7fff0000);
    my $program = pack('S x6 P', 4, $filter);
    syscall($PRCTL, SET_SECCOMP, 2, $program, 0, 0) == 0 or die "seccomp: $!\n";
}

sub write_file { open(my $file, '>', $_[0]) or die "$_[0]: $!\n"; defined syswrite($file, $_[1]) or die "$_[0]: $!\n" }
