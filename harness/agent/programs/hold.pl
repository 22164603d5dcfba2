#!/usr/bin/perl
# Starts and supervises a node that runs directly on a machine, as hold.c does for a node in a container.
#
#     hold.pl FOLDER UID GID [LOGS HEAD TAIL]
#
# Prints its own process ID and waits for signals. SIGUSR1 starts the node that FOLDER/node describes, as the given
# user. SIGUSR2 sends SIGTERM to the node, and SIGTERM terminates both the node and this script. If LOGS is given, all
# later output goes to files in that directory. Only the first HEAD and the last TAIL bytes of each file are kept, and
# the rest becomes a hole that takes no disk space.
#
#     hold.pl FOLDER -- COMMAND...
#
# Runs a command in the node's directory, with the node's environment variables.
#
# Both forms enter the network namespace FOLDER/network if it exists. hold.c describes the formats of FOLDER/node and
# FOLDER/state. Unlike in a container, the node inherits a variable only if FOLDER/node lists its name without a value.
#
# All descendants of this process belong to the node. The process is a subreaper, so it becomes the parent of any
# descendant that is orphaned.
package Hold;
use strict;
use warnings;
use Config;

my ($folder, @arguments) = @ARGV;
my ($PRCTL, $SETNS, $SIGPROCMASK, $SIGWAIT, $FALLOCATE) =
    $Config{archname} =~ /^x86_64/ ? (157, 308, 14, 128, 285) : (167, 268, 135, 137, 47);
my ($SUBREAPER, $NEWNET, $WNOHANG, $SETMASK, $USR1, $USR2, $TERM, $PUNCH_HOLE) = (36, 0x40000000, 1, 2, 10, 12, 15, 3);

if (open(my $network, '<', "$folder/network")) { syscall($SETNS, fileno $network, $NEWNET) == 0 or die "setns: $!\n" }
if ($arguments[0] eq '--') { execute(@arguments[1 .. $#arguments]); die "$arguments[1]: $!\n" }
my ($uid, $gid, $logs, $head, $tail) = @arguments;
open(STDIN, '<', '/dev/null');
open(my $harness, '>&', STDOUT) or die "stdout: $!\n";
if (defined $logs) { open(STDOUT, '>>', "$logs/stdout.log") && open(STDERR, '>>', "$logs/stderr.log") or die "$logs: $!\n" }
syscall($PRCTL, $SUBREAPER, 1, 0, 0, 0) == 0 or die "prctl: $!\n";
my ($node, $all_signals, $no_signals) = (undef, "\xff" x 8, "\0" x 8);
syscall($SIGPROCMASK, $SETMASK, $all_signals, 0, 8);
print $harness "$$\n";
close $harness;

my $timeout = defined $logs ? pack('q2', 0, 100_000_000) : 0;
my %freed_at;
for (;;) {
    my $signal = syscall($SIGWAIT, $all_signals, 0, $timeout, 8);
    # Reap exited children first. A request to start the node (SIGUSR1) is delivered ahead of a pending SIGCHLD, and
    # would be ignored if the old node still appeared to be running.
    while ((my $ended = waitpid(-1, $WNOHANG)) > 0) {
        next if !$node || $ended != $node;
        undef $node;
        set_state($? & 127 ? 'signal ' . ($? & 127) : 'exit ' . ($? >> 8));
        # As in a container, all of the node's processes are killed when its main process exits.
        kill_all();
    }
    start() if $signal == $USR1 && !$node;
    kill(TERM => $node) if $signal == $USR2 && $node;
    if ($signal == $TERM) { kill_all(); exit 0 }
    if (defined $logs) { free_middle($_) for \*STDOUT, \*STDERR }
}

# Frees the middle of a log file by punching a hole in it, which is safe while the node is appending. If the file
# system does not support holes, the log is shortened only after the run.
sub free_middle {
    my ($log) = @_;
    my $size = -s $log || 0;
    return if $size <= ($freed_at{$log} // $head) + $tail;
    syscall($FALLOCATE, fileno $log, $PUNCH_HOLE, $head + 0, $size - $tail - $head);
    $freed_at{$log} = $size;
}

sub start {
    pipe(my $errors, my $report) or return set_state("error $!");
    my $pid = fork() // return set_state("error $!");
    if ($pid == 0) {
        syscall($SIGPROCMASK, $SETMASK, $no_signals, 0, 8);
        setpgrp(0, 0);
        if ($uid != 0) { $) = "$gid $gid"; $( = $gid; ($<, $>) = ($uid, $uid) }
        execute();
        syswrite($report, "$!");
        kill(KILL => $$);
    }
    close $report;
    # The child writes the error to this pipe if exec fails. A successful exec closes the pipe without writing to it.
    sysread($errors, my $reason, 1000);
    if ($reason) { waitpid($pid, 0); return set_state("error $reason") }
    $node = $pid;
    set_state('running');
}

# Replaces this process with a command that runs in the node's environment. The default is the node's own command.
# Returns only on failure.
sub execute {
    my @command = @_;
    open(my $file, '<:raw', "$folder/node") or return;
    my ($data, @words) = split /\0/, do { local $/; <$file> }, -1;
    chdir $data or return;
    pop @words;
    # restore.pl finds the processes of a run by LABRYS_IN, and guest.pl needs LABRYS_PATH.
    my %inherited = %ENV;
    %ENV = ();
    unshift @words, qw(LABRYS_IN LABRYS_PATH);
    while (@words) {
        my ($name, $value) = split /=/, shift @words, 2;
        last unless defined $name;
        $value //= $inherited{$name};
        $ENV{$name} = $value if defined $value;
    }
    @command = @words unless @command;
    no warnings;
    exec { $command[0] } @command;
}

sub set_state {
    open(my $file, '>', "$folder/state.new") or return;
    print $file $_[0];
    close $file;
    rename "$folder/state.new", "$folder/state";
}

sub kill_all {
    for (1 .. 1000) {
        my @remaining = children() or return;
        kill(KILL => @remaining);
        1 while waitpid(-1, $WNOHANG) > 0;
        select(undef, undef, undef, 0.002);
    }
}

sub children {
    opendir(my $all, '/proc') or return;
    return grep { /^\d+$/ && stat_of($_) =~ /.*\) [^ZX] $$ /s } readdir $all;
}

sub stat_of { open(my $stat, '<', "/proc/$_[0]/stat") or return ''; return <$stat> // '' }
