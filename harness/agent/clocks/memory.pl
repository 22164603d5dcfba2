# The agent's commands for reading and writing the memory of a process, and for halting the process while doing so.
#
#     open-memory PID             Open the memory of the program that PID is currently running. The handle becomes
#                                 invalid if the process calls execve. -> ok HANDLE
#     close-memory HANDLE
#     find-vdso HANDLE            -> ok [ADDRESS LENGTH]
#     read-memory HANDLE ADDRESS LENGTH
#                                 -> ok HEX
#     write-memory HANDLE ADDRESS HEX
#     halt HANDLE (ADDRESS LENGTH)...
#                                 Stop all threads at a point where none is executing code in these ranges.
#     resume HANDLE               Undo `halt`. A process that was already stopped before the halt stays stopped.
#     restore-at-exit HANDLE (ADDRESS HEX)...
#                                 Write this code to the process if the agent exits before HANDLE is closed.
#
# Since Linux 7.1, only a process's debugger may write to its code by default. On such a kernel, `write-memory` attaches
# to the process with ptrace for the duration of the write.
#
# The error "gone" means that the process has exited. A halted process is resumed automatically after two seconds, or
# when the agent exits.
package Memory;
use strict;
use warnings;
use Errno;
use POSIX ();

use constant { HALT_TIMEOUT_S => 1, MAX_HALT_S => 2, SEIZE => 0x4206 };
my $PTRACE = (POSIX::uname())[4] eq 'x86_64' ? 101 : 117;

my %opened;    # Maps a handle to { pid, memory, code: { address -> bytes to write at exit } }.
my %halted;    # The set of halted processes, keyed by process ID.
my $handles = 0;

$SIG{ALRM} = \&resume_all;

sub resume_all { kill(CONT => keys %halted); %halted = () }
END { restore_code($_) for keys %opened; resume_all() }

sub restore_code {
    my ($handle) = @_;
    my $code = $opened{$handle}{code} // return;
    my @changed = grep { (eval { read_memory($handle, $_, length($code->{$_}) / 2) } // $code->{$_}) ne $code->{$_} } keys %$code;
    return unless @changed;
    # Halt the process first, because a running thread could otherwise execute a half-written instruction.
    eval { halt($handle, map { ($_, length($code->{$_}) / 2) } @changed); write_memory($handle, $_, $code->{$_}) for @changed };
    eval { resume($handle) };
}

sub open_memory {
    my ($pid) = @_;
    open(my $memory, '+<:raw', "/proc/$pid/mem") or $!{EACCES} || $!{EPERM} ? cannot_attach($pid) : fail();
    $opened{ ++$handles } = { pid => $pid, memory => $memory };
    return $handles;
}

sub find_vdso {
    no warnings 'portable';
    my ($process) = lookup(@_);
    open(my $maps, '<', "/proc/$process->{pid}/maps") or fail();
    while (<$maps>) { return (hex $1, hex($2) - hex($1)) if /^(\w+)-(\w+) .*\[vdso\]$/ }
    return;
}

sub read_memory {
    my ($process, $at, $length) = lookup(@_);
    sysseek($process->{memory}, $at, 0);
    my $read = sysread($process->{memory}, my $bytes, $length) // fail();
    gone() if $read != $length;
    return unpack('H*', $bytes);
}

sub write_memory {
    my ($process, $at, $hex) = lookup(@_);
    write_code($process->{pid}, $process->{memory}, $at, pack('H*', $hex));
    return;
}

# Writes to the memory of a process, even if that memory is read-only. `memory` is the open file /proc/PID/mem.
sub write_code {
    my ($pid, $memory, $at, $bytes) = @_;
    my $write = sub {
        sysseek($memory, $at, 0);
        my $written = syswrite($memory, $bytes) // ($!{EIO} ? return 0 : fail());
        gone() if $written != length $bytes;
        return 1;
    };
    return if $write->() || as_debugger($pid, $write);
    die "the kernel does not let even a debugger write to a program’s code, because proc_mem.force_override is `never`. "
        . "An administrator can allow it with the boot parameter proc_mem.force_override=ptrace\n";
}

# Calls `act` in a child process that is attached to a thread as its debugger, and returns the result. Attaching does
# not interrupt the thread. The kernel detaches the child when it exits, and a stopped thread then remains stopped.
sub as_debugger {
    my ($thread, $act) = @_;
    my $was_stopped = state("/proc/$thread") eq 'T';
    pipe(my $output, my $input) or die "pipe: $!\n";
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        $SIG{ALRM} = 'DEFAULT';
        alarm MAX_HALT_S;
        my $result = eval {
            trace(SEIZE, $thread) or $!{ESRCH} ? gone() : cannot_attach($thread);
            $act->();
        };
        syswrite($input, $result // "!$@");
        POSIX::_exit(0);
    }
    close $input;
    waitpid($child, 0);
    sysread($output, my $result, 1000);
    # A stopped thread wakes up in the kernel for a moment when its debugger exits. Wait until it has stopped again, or
    # `halt` would mistake a paused node for a running one, and resume it.
    my $end = main::now() + HALT_TIMEOUT_S;
    select(undef, undef, undef, 0.0001) while $was_stopped && state("/proc/$thread") =~ /[Rt]/ && main::now() < $end;
    die "the process did not respond to its debugger\n" if ($result // '') eq '';
    die substr($result, 1) if $result =~ /^!/;
    return $result;
}

# Calls ptrace(2), and returns whether it succeeded. The optional third argument is a buffer for the registers.
sub trace { syscall($PTRACE, $_[0], $_[1] + 0, 0, @_ > 2 ? $_[2] : 0) != -1 }

# Explains why the kernel has just refused to let the agent act as the debugger of a thread.
sub cannot_attach {
    my ($thread, $error) = ($_[0], "$!");
    my $status = content("/proc/$thread/status");
    gone() if $status !~ /^State:\s+[^ZX\s]/m;
    my ($scope) = content('/proc/sys/kernel/yama/ptrace_scope') =~ /(\d)/;
    die "an administrator has forbidden all debuggers (kernel.yama.ptrace_scope is 3), which only a reboot can undo\n"
        if ($scope // 0) == 3;
    die "process $1 is already tracing it, and a process can have only one debugger. Run the node without a debugger or strace\n"
        if $status =~ /^TracerPid:\s+([1-9]\d*)/m;
    die "attaching to it as a debugger needs the capability CAP_SYS_PTRACE, because kernel.yama.ptrace_scope is $scope ($error)\n"
        if $scope && !can_trace_any();
    die "attaching to it as a debugger is not allowed ($error). Check for a seccomp, AppArmor or SELinux policy that forbids ptrace\n";
}

# Returns whether this process has CAP_SYS_PTRACE, which is capability number 19.
sub can_trace_any { content('/proc/self/status') =~ /^CapEff:\s+\w*(\w{8})$/m && hex($1) & 1 << 19 }

sub content { open(my $file, '<', $_[0]) or return ''; local $/; return <$file> // '' }

sub halt {
    my ($process, @spans) = lookup(@_);
    my $pid = $process->{pid};
    my $was_running = grep { $_->{state} ne 'T' } threads($pid);
    my $end = main::now() + HALT_TIMEOUT_S;
    for (my $round = 1;; $round++) {
        if ($was_running) {
            $halted{$pid} = 1;
            alarm MAX_HALT_S;
            kill(STOP => $pid) or fail();
        }
        my @positions = eval { positions_when_stopped($pid, $end) };
        my $error = $@;
        # A thread must not be executing the code to be patched, or be about to return to it. Return addresses found on
        # a stack may be stale, however, so only the first 20 attempts to halt the process (about 0.2 s) consider them.
        my @addresses = map {
            ($_->[1], @spans && $round <= 20 ? return_addresses($process, $_->[0], $spans[0]) : ())
        } @positions;
        return if $error eq '' && !grep { is_inside($_, @spans) } @addresses;
        resume($_[0]);
        die $error if $error ne '';
        die "a thread is executing the code that must be patched\n" if !$was_running || main::now() > $end;
        select(undef, undef, undef, $round / 1000);
    }
}

sub resume {
    my ($process) = lookup(@_);
    kill(CONT => $process->{pid}) if delete $halted{ $process->{pid} };
    alarm 0 unless %halted;
    return;
}

# Waits until no thread of the process is running, and returns the stack and instruction pointers of each thread. Once
# one thread has stopped, the others are certain to stop before they execute another instruction in user space.
sub positions_when_stopped {
    my ($pid, $end) = @_;
    for (my $round = 0;; $round++) {
        my @threads = grep { $_->{state} !~ /[ZX]/ } threads($pid) or gone();
        if (grep { $_->{state} =~ /[Tt]/ } @threads) {
            my @positions = map { position("/proc/$pid/task/$_->{id}") } @threads;
            return @positions if @positions == @threads;
        }
        die "the process did not stop\n" if main::now() > $end;
        select(undef, undef, undef, $round < 20 ? 0.0001 : 0.002) if $round > 3;
    }
}

sub threads {
    my ($pid) = @_;
    opendir(my $tasks, "/proc/$pid/task") or fail();
    return grep { $_->{state} ne '' } map { { id => $_, state => state("/proc/$pid/task/$_") } } grep { /^\d+$/ } readdir $tasks;
}

# Returns a thread's state letter from its stat file. The program name in that file is in parentheses and may contain
# any character, so the pattern looks for the last closing parenthesis.
sub state { content("$_[0]/stat") =~ /.*\) (\w)/s ? $1 : '' }

# Returns [stack pointer, instruction pointer] for a thread, or an empty list if the thread is still running.
sub position {
    no warnings 'portable';
    open(my $call, '<', "$_[0]/syscall") or fail();
    return (<$call> // '') =~ /0x(\w+) 0x(\w+)$/ ? [hex $1, hex $2] : ();
}

# Returns the values in the top 4 KiB of a stack that look like addresses close to `near`. This matters for a thread in
# a signal handler. The kernel has saved the address of the interrupted instruction on the stack, and the thread will
# return to that address, which may be inside the code that is about to be patched.
sub return_addresses {
    my ($process, $stack, $near) = @_;
    sysseek($process->{memory}, $stack, 0);
    sysread($process->{memory}, my $words, 4096);
    return grep { abs($_ - $near) < 0x10000 } unpack('Q*', $words // '');
}

# Returns true if the address is inside one of the given ranges of code that are about to be patched. The first byte of
# a range does not count, because a thread that is stopped there will safely execute the new code from its beginning.
sub is_inside {
    my ($address, @spans) = @_;
    while (my ($start, $length) = splice(@spans, 0, 2)) { return 1 if $address > $start && $address < $start + $length }
    return 0;
}

sub lookup { my $handle = shift; return ($opened{$handle} // die("no handle $handle\n"), @_) }

sub gone { die "gone\n" }

sub fail {
    gone() if $!{ENOENT} || $!{ESRCH};
    die "$!\n";
}

{
    'open-memory'  => \&open_memory,
    'close-memory' => sub { delete $opened{ $_[0] }; return },
    'find-vdso'    => \&find_vdso,
    'read-memory'  => \&read_memory,
    'write-memory' => \&write_memory,
    halt           => \&halt,
    resume         => \&resume,
    'restore-at-exit' => sub { my ($process, %code) = lookup(@_); $process->{code} = \%code; return },
};
