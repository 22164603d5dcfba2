# The agent's commands for the resource limits of individual processes: the number of open files (RLIMIT_NOFILE) and
# the size of the address space in bytes (RLIMIT_AS).
#
#     read-limit PID files|memory
#                                 Report the soft limit (-1 if there is none) and the current usage.
#                                 -> ok NAME LIMIT USED
#     tighten PID files|memory SPARE
#                                 Lower the soft limit to the current usage plus SPARE. -> ok LIMIT, the previous limit
#     set-limit PID files|memory LIMIT
#                                 Set the soft limit, but no higher than the hard limit.
#
# The error "gone" means that the process has exited. Hard limits are never changed, because only root could raise them
# again.
package Limits;
use strict;
use warnings;
use Errno;
use POSIX ();

my $PRLIMIT = (POSIX::uname())[4] eq 'x86_64' ? 302 : 261;
my %number = (files => 7, memory => 9);   # RLIMIT_NOFILE, RLIMIT_AS
use constant NONE => ~0;                  # RLIM_INFINITY
use constant STACK_BYTES => 8 << 20;      # The usual limit, which also applies when the agent extends a stack.

sub read_limit {
    my ($pid, $resource) = @_;
    my ($name) = read_file("/proc/$pid/comm") =~ /^(.*)/;
    my ($soft) = limits_of($pid, $resource);
    return ($name =~ s/\s/_/gr, $soft, $resource eq 'files' ? scalar open_files($pid) : memory_of($pid));
}

sub tighten {
    my ($pid, $resource, $spare) = @_;
    my ($soft, $hard) = limits_of($pid, $resource);
    extend_stack($pid) if $resource eq 'memory';
    my $target = $resource eq 'files' ? file_limit_for($pid, $spare) : memory_of($pid) + $spare;
    prlimit($pid, $resource, $soft != -1 && $soft < $target ? $soft : $target, $hard);
    return $soft;
}

sub set_limit {
    my ($pid, $resource, $limit) = @_;
    my (undef, $hard) = limits_of($pid, $resource);
    prlimit($pid, $resource, $hard != -1 && ($limit == -1 || $limit > $hard) ? $hard : $limit, $hard);
    return;
}

# Returns the open-file limit that leaves the process with `spare` unused file descriptors. A newly opened file gets
# the lowest unused descriptor number, and that number must be below the limit.
sub file_limit_for {
    my ($pid, $spare) = @_;
    my %open = map { $_ => 1 } open_files($pid);
    my $limit = 0;
    for (my $free = 0; $open{$limit} || $free++ < $spare; $limit++) { }
    return $limit;
}

# Extends the stack of a process's main thread to almost its full size. The stack counts toward the address space, and if
# the limit kept it from growing, the kernel would end even a correct program with SIGSEGV. Reading an address below the
# stack extends it, and uses no memory. If that is not permitted, the stack stays as it is.
sub extend_stack {
    my ($pid) = @_;
    my ($end) = read_file("/proc/$pid/maps") =~ /^\w+-(\w+) .* \[stack\]$/m or return;
    my ($limit) = read_file("/proc/$pid/limits") =~ /^Max stack size\s+(\d+)/m;
    my $size = $limit && $limit < STACK_BYTES ? $limit : STACK_BYTES;
    open(my $memory, '<', "/proc/$pid/mem") or return;
    no warnings 'portable';
    sysseek($memory, hex($end) - $size + 65536, 0) and sysread($memory, my $byte, 1);
    return;
}

sub limits_of {
    my ($pid, $resource) = @_;
    my $label = $resource eq 'files' ? 'Max open files' : 'Max address space';
    my ($soft, $hard) = read_file("/proc/$pid/limits") =~ /^$label\s+(\S+)\s+(\S+)/m or gone();
    return map { $_ eq 'unlimited' ? -1 : $_ } $soft, $hard;
}

sub open_files {
    opendir(my $all, "/proc/$_[0]/fd") or fail();
    return grep { /^\d+$/ } readdir $all;
}

sub memory_of { read_file("/proc/$_[0]/status") =~ /^VmSize:\s+(\d+) kB/m ? 1024 * $1 : gone() }

# Sets a limit from a child process that runs as the owner of the target process. Any other user would need
# CAP_SYS_RESOURCE, which containers often do not have.
sub prlimit {
    my ($pid, $resource, $soft, $hard) = @_;
    my ($uid, $gid) = map { read_file("/proc/$pid/status") =~ /^$_:\s+(\d+)/m ? $1 : gone() } 'Uid', 'Gid';
    my $limits = pack('Q Q', map { $_ == -1 ? NONE : $_ } $soft, $hard);
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        if ($uid != $<) { POSIX::setgid($gid); POSIX::setuid($uid) }
        my $result = syscall($PRLIMIT, $pid + 0, $number{$resource}, $limits, 0);
        POSIX::_exit($result == 0 ? 0 : $! + 0);
    }
    waitpid $child, 0;
    return if $? == 0;
    $! = $? >> 8;
    fail();
}

sub read_file {
    open(my $file, '<', $_[0]) or fail();
    local $/;
    return <$file> // gone();
}

sub fail { gone() if $!{ENOENT} || $!{ESRCH}; die "$!\n" }
sub gone   { die "gone\n" }

return { 'read-limit' => \&read_limit, tighten => \&tighten, 'set-limit' => \&set_limit };
