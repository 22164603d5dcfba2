# The agent's commands for processes that wait until a deadline, rather than for a duration. Such a process computes the
# deadline with its skewed clock, but the kernel compares it with the correct time.
#
#     find-monotonic-deadline PID...
#                                 Find a process that is waiting for a deadline on the monotonic clock. -> ok [NAME]
#     end-overdue-waits WALL MONOTONIC PID...
#                                 End the waits whose deadlines have passed on clocks that are WALL and MONOTONIC
#                                 nanoseconds ahead. A thread's wait can be ended only on x86-64. -> ok [NAME], as above
#
# The commands recognize futexes, on which the locks and condition variables of all languages are built, as well as
# clock_nanosleep and timerfd. They use the functions of memory.pl and read-clocks.pl.
package Deadlines;
use strict;
use warnings;
no warnings 'portable';   # addresses have 64 bits
use POSIX ();

my $is_x64 = (POSIX::uname())[4] eq 'x86_64';
my ($FUTEX, $CLOCK_NANOSLEEP, $RESTART_SYSCALL, $TIMERFD_SETTIME) = $is_x64 ? (202, 230, 219, 286) : (98, 115, 128, 86);
use constant { PIDFD_OPEN => 434, PIDFD_GETFD => 438 };
use constant { WAIT_BITSET => 9, FUTEX_COMMAND => 0x7f, FUTEX_REALTIME => 0x100, ANY_BIT => 0xffffffff, ABSOLUTE => 1 };
use constant { INTERRUPT => 0x4207, GETREGS => 12, SETREGS => 13, WAITID => 247, BY_ID => 1 };
use constant PEEK_AT_STOP => 0x41000006;    # __WALL | WNOWAIT | WEXITED | WSTOPPED
# The index of each register in struct user_regs_struct, and the results with which the kernel marks an interrupted call.
use constant { RAX => 10, ORIG_RAX => 15, RESTART_NO_HANDLER => -514, RESTART_BLOCK => -516 };
use constant { WALL => 0, MONOTONIC => 1, SECOND => 1_000_000_000 };
# Maps the ID of each clock that a deadline can refer to onto the clock that skews it.
my %SKEWED_AS = ((map { $_ => WALL } 0, 8, 11), (map { $_ => MONOTONIC } 1, 7, 9));
# Some libraries express a wait without a time limit as a deadline in the distant future.
use constant NEVER_S => 365 * 86_400;

sub find_monotonic_deadline {
    for my $pid (@_) { return name_of($pid) if grep { $_->{clock} == MONOTONIC } waits_of($pid) }
    return;
}

sub end_overdue_waits {
    my ($wall, $monotonic, @pids) = @_;
    my $is_overdue = sub { $_[0]{left} > 0 && $_[0]{left} <= ($wall, $monotonic)[ $_[0]{clock} ] };
    my $name;
    for my $pid (@pids) {
        my @waits = waits_of($pid);
        $name //= name_of($pid) if grep { $_->{clock} == MONOTONIC } @waits;
        # Ending a wait fails if the thread has just exited. If it is still waiting, the next request tries again.
        eval { $_->{thread} ? time_out($pid, $_->{thread}, $is_overdue) : expire($pid, $_) } for grep { $is_overdue->($_) } @waits;
    }
    return $name // ();
}

# Returns the waits of a process. Each has its `clock`, and the nanoseconds that are `left` on the kernel's clock.
sub waits_of {
    my ($pid) = @_;
    my @sleeping = grep { $_->{state} eq 'S' } eval { Memory::threads($pid) };
    return (map { wait_of($pid, $_->{id}) } @sleeping), timers_of($pid);
}

# Returns the wait in which a thread is blocked, with the `result` that its system call has when it times out.
sub wait_of {
    my ($pid, $thread) = @_;
    my ($call, @arguments) = split ' ', Memory::content("/proc/$pid/task/$thread/syscall");
    return if @arguments < 6;
    @arguments = map { hex } @arguments;
    # A futex wait that was interrupted, as it is by `halt`, continues as restart_syscall with the same arguments.
    my $is_futex = $call == $FUTEX || $call == $RESTART_SYSCALL && ($arguments[5] & ANY_BIT) == ANY_BIT;
    my ($id, $address, $result) =
          $is_futex && ($arguments[1] & FUTEX_COMMAND) == WAIT_BITSET
            ? ($arguments[1] & FUTEX_REALTIME ? WALL : MONOTONIC, $arguments[3], -POSIX::ETIMEDOUT())
        : $call == $CLOCK_NANOSLEEP && $arguments[1] & ABSOLUTE ? ($arguments[0], $arguments[2], 0)
        : return;
    return unless $address && exists $SKEWED_AS{$id};
    open(my $memory, '<:raw', "/proc/$pid/mem") or return;
    sysseek($memory, $address, 0) && (sysread($memory, my $deadline, 16) // 0) == 16 or return;
    my ($seconds, $nanoseconds) = unpack('q q', $deadline);
    my $now = Clock::kernel_time($id + 0);
    return if $seconds - $now / SECOND > NEVER_S;
    return { thread => $thread, clock => $SKEWED_AS{$id}, left => $seconds * SECOND + $nanoseconds - $now, result => $result };
}

# Returns the timer file descriptors of a process that were last set to a deadline.
sub timers_of {
    my ($pid) = @_;
    opendir(my $files, "/proc/$pid/fd") or return;
    return map {
        my %about = Memory::content("/proc/$pid/fdinfo/$_") =~ /^([\w ]+):\s*(.*)/mg;
        my ($seconds, $nanoseconds, @interval) = map { ($_ // '') =~ /\d+/g } @about{qw(it_value it_interval)};
        oct($about{'settime flags'} // 0) & ABSOLUTE && exists $SKEWED_AS{ $about{clockid} } && $seconds <= NEVER_S
            ? { file => $_, clock => $SKEWED_AS{ $about{clockid} }, left => $seconds * SECOND + $nanoseconds, interval => \@interval }
            : ();
    } grep { (readlink("/proc/$pid/fd/$_") // '') eq 'anon_inode:[timerfd]' } readdir $files;
}

# Interrupts a thread, and makes its system call return as if it had timed out. The thread may have begun another wait
# in the meantime, so the wait is examined again once the thread has stopped.
sub time_out {
    my ($pid, $thread, $is_overdue) = @_;
    return unless $is_x64;
    Memory::as_debugger($thread, sub {
        Memory::trace(INTERRUPT, $thread) or return 0;
        # Leave the stop unreported (WNOWAIT), so that a signal that caused it is still delivered after this child exits.
        my $info = "\0" x 128;
        syscall(WAITID, BY_ID, $thread + 0, $info, PEEK_AT_STOP, 0) == 0 or return 0;
        my ($wait) = wait_of($pid, $thread);
        my $buffer = "\0" x 216;
        return 0 unless $wait && $is_overdue->($wait) && Memory::trace(GETREGS, $thread, $buffer);
        my @registers = unpack('q27', $buffer);
        return 0 unless grep { $registers[RAX] == $_ } RESTART_NO_HANDLER, RESTART_BLOCK;
        @registers[RAX, ORIG_RAX] = ($wait->{result}, -1);
        $buffer = pack('q27', @registers);
        return Memory::trace(SETREGS, $thread, $buffer) ? 1 : 0;
    });
}

# Makes a timer file descriptor expire now. A periodic timer keeps its interval.
sub expire {
    my ($pid, $timer) = @_;
    my $process = syscall(PIDFD_OPEN, $pid + 0, 0);
    return if $process < 0;
    my $file = syscall(PIDFD_GETFD, $process, $timer->{file} + 0, 0);
    my $setting = pack('q4', @{ $timer->{interval} }, 0, 1);
    syscall($TIMERFD_SETTIME, $file, 0, $setting, 0) if $file >= 0;
    POSIX::close($_) for grep { $_ >= 0 } $file, $process;
}

sub name_of { (Memory::content("/proc/$_[0]/comm") =~ s/\n\z//r =~ s/\s/_/gr) || 'a program' }

main::read_commands() until defined &Memory::threads && defined &Clock::kernel_time;

{ 'find-monotonic-deadline' => \&find_monotonic_deadline, 'end-overdue-waits' => \&end_overdue_waits };
