#!/usr/bin/perl
# The first process of the virtual machine in kernel.ts. For each line `USER SCOPE [traced]` on the second serial port,
# it sets Yama's ptrace_scope, starts a node, prints the node's process ID, and runs the agent on that port until the
# agent exits. An ordinary user does so in the namespaces of the `local` runtime. The node keeps writing the time of day
# to /tmp/time.
use strict;
use warnings;
use POSIX ();

use constant { PTRACE => 101, SEIZE => 0x4206, MOUNT => 165 };
$| = 1;
$$ == 1 && !@ARGV ? boot() : start_node_and_agent(@ARGV);

sub boot {
    for (['proc', '/proc'], ['devtmpfs', '/dev'], ['tmpfs', '/tmp']) {
        my ($type, $folder) = @$_;
        mkdir $folder;
        syscall(MOUNT, $type, $folder, $type, 0, 0) == 0 or die "mount $folder: $!\n";
    }
    open(STDIN, '<', '/dev/ttyS1') && open(STDOUT, '>', '/dev/ttyS1') or die "/dev/ttyS1: $!\n";
    my $terminal = POSIX::Termios->new;
    $terminal->getattr(0);
    $terminal->$_(0) for qw(setlflag setiflag setoflag);
    $terminal->setattr(0, POSIX::TCSANOW());
    print "ready\n";
    while (my $line = <STDIN>) {
        my ($user, $scope, @options) = split ' ', $line;
        write_file('/proc/sys/kernel/yama/ptrace_scope', $scope) if $scope ne 'default';
        my $child = in_child(sub {
            my @command = ($^X, $0, 'node', @options);
            exec @command if $user eq 'root';
            POSIX::setgid(1000) && POSIX::setuid(1000) or die "setuid: $!\n";
            exec $^X, '/namespace.pl', 'user', @command;
        });
        waitpid($child, 0);
        kill(KILL => -1);
        1 while wait() > 0;
        unlink glob '/tmp/*';
        print "ready\n";
    }
}

# The node is not a descendant of the agent, because Yama treats descendants more leniently.
sub start_node_and_agent {
    my (undef, $option) = @_;
    my $node = in_child(sub {
        for (;; select(undef, undef, undef, 0.05)) { write_file('/tmp/next', time); rename '/tmp/next', '/tmp/time' }
    });
    in_child(sub { syscall(PTRACE, SEIZE, $node, 0, 0); write_file('/tmp/traced', ''); sleep }) if $option;
    select(undef, undef, undef, 0.01) until -e '/tmp/time' && (!$option || -e '/tmp/traced');
    print "$node\n";
    system($^X, '/agent/agent.pl');
}

sub in_child { my $child = fork() // die "fork: $!\n"; return $child if $child; $_[0]->(); POSIX::_exit(1) }

sub write_file { open(my $file, '>', $_[0]) or die "$_[0]: $!\n"; defined syswrite($file, $_[1]) or die "$_[0]: $!\n" }
