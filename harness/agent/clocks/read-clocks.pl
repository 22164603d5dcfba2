# The agent's commands for reading the clocks as a process sees them.
#
#     read-clocks PID VDSO LENGTH ENTRY
#                                 -> ok NAME WALL AT MONOTONIC AT
#     times                       Read the kernel's unskewed clocks, in nanoseconds. -> ok WALL MONOTONIC
#
# For read-clocks, VDSO and LENGTH give the location of the process's vDSO, and ENTRY is the offset of clock_gettime
# within it. WALL and MONOTONIC say how many nanoseconds clock_gettime in process PID is ahead of the kernel's clock,
# and each AT is the time of that measurement.
#
# The process itself is not disturbed. Instead, a child of the agent overwrites its own vDSO with a copy of the
# process's vDSO and calls the copy. This gives the same result as a call in the process, because the code does not
# depend on any other state of the process. The result is compared with the clock_gettime system call, which the vDSO
# cannot influence. The command thus measures the time that the process really sees, rather than the skew that was
# written into it.
package Clock;
use strict;
use warnings;
use POSIX ();

my $machine = (POSIX::uname())[4];
my $CLOCK_GETTIME = $machine eq 'x86_64' ? 228 : 113;
use constant { WALL => 0, MONOTONIC => 1, TRIES => 50, UNINTERRUPTED_NS => 20_000 };

sub read_clocks {
    my ($pid, $vdso, $length, $entry) = @_;
    open(my $memory, '<:raw', "/proc/$pid/mem") or die "$!\n";
    sysseek($memory, $vdso, 0) && (sysread($memory, my $code, $length) // 0) == $length or die "its vDSO cannot be read: $!\n";
    open(my $comm, '<', "/proc/$pid/comm") or die "$!\n";
    chomp(my $name = <$comm> // '?');

    pipe(my $output, my $input) or die "pipe: $!\n";
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        my @readings = eval { run_vdso($code, $entry) };
        syswrite($input, $@ ? "! $@" : "@readings");
        POSIX::_exit(0);
    }
    close $input;
    my $result = do { local $/; <$output> } // '';
    waitpid($child, 0);
    die $result =~ s/^! //r if $result =~ /^!/;
    die "the child that ran its vDSO exited without a result\n" if $result eq '';
    return ($name =~ s/\s/_/gr, split ' ', $result);
}

# Replaces the caller's vDSO with `code` and measures both clocks with it. This runs in the forked child.
sub run_vdso {
    my ($code, $entry) = @_;
    my ($from, $to) = own_vdso();
    die "its vDSO belongs to a different kernel\n" if $to - $from != length $code;
    my @clocks = map { { number => $_, out => "\0" x 16 } } WALL, MONOTONIC;
    my $at = $to;
    for my $clock (@clocks) {
        my $thunk = thunk($clock->{number}, unpack('Q', pack('p', $clock->{out})), $from + $entry);
        $at -= 64;
        substr($code, $at - $from, 64) =~ /^\0*$/ or die "there is no free space next to its vDSO\n";
        substr($code, $at - $from, length $thunk) = $thunk;
        $clock->{at} = $at;
    }
    open(my $memory, '+<:raw', '/proc/self/mem') or die "$!\n";
    Memory::write_code($$, $memory, $from, $code);    # See memory.pl.
    require DynaLoader;
    return map { measure_offset($_) } @clocks;
}

# Returns a clock's offset from the kernel's clock and the time of the measurement. It measures up to 50 times and uses
# the fastest attempt, since that one was interrupted the least.
sub measure_offset {
    my ($clock) = @_;
    my $read = DynaLoader::dl_install_xsub("Clock::call_$clock->{number}", $clock->{at});
    my ($offset, $measured_at, $fastest);
    for (1 .. TRIES) {
        my $began  = kernel_time(MONOTONIC);
        my $before = kernel_time($clock->{number});
        $read->();
        my $after = kernel_time($clock->{number});
        my $took  = kernel_time(MONOTONIC) - $began;
        next if defined $fastest && $took >= $fastest;
        my ($seconds, $nanoseconds) = unpack('q q', $clock->{out});
        $offset = $seconds * 1_000_000_000 + $nanoseconds - ($before + $after >> 1);
        ($measured_at, $fastest) = ($began, $took);
        last if $took < UNINTERRUPTED_NS;
    }
    return ($offset, $measured_at);
}

sub kernel_time {
    my $out = "\0" x 16;
    syscall($CLOCK_GETTIME, $_[0], $out);
    my ($seconds, $nanoseconds) = unpack('q q', $out);
    return $seconds * 1_000_000_000 + $nanoseconds;
}

# Returns machine code that Perl can call as an XSUB. The code calls clock_gettime(NUMBER, OUT) and ignores its return
# value.
sub thunk {
    my ($number, $out, $function) = @_;
    return pack('C CV H4Q H4Q H4 C C', 0x53, 0xbf, $number, '48be', $out, '48b8', $function, 'ffd0', 0x5b, 0xc3)
        if $machine eq 'x86_64';
    return pack('V8 Q3', 0xa9bf7bfd, 0x580000e0, 0x58000101, 0x58000129, 0xd63f0120, 0xa8c17bfd, 0xd65f03c0, 0xd503201f,
        $number, $out, $function);
}

sub own_vdso {
    no warnings 'portable';
    open(my $maps, '<', '/proc/self/maps') or die "$!\n";
    while (<$maps>) { return (hex $1, hex $2) if /^(\w+)-(\w+) .*\[vdso\]$/ }
    die "the probe process has no vDSO\n";
}

{ 'read-clocks' => \&read_clocks, times => sub { map { kernel_time($_) } WALL, MONOTONIC } };
