# The agent's commands for the processes, files and packet filters of a node's sandbox.
#
#     container ID [PID]          Find the first process of a container, and its start time. ID is either the engine's
#                                 container ID, or the process ID of the hold.pl whose descendants make up the node.
#                                 PID is the process that the engine names. It is used if no control group is named
#                                 after the container, as with a rootless engine without systemd. -> ok PID START
#     container-processes ID PID START
#                                 List the container's processes with their states, such as `812S`, leaving out an
#                                 adopted process. The list is empty if the first process has exited.
#                                 -> ok PID-AND-STATE...
#     container-state ID PID START
#                                 Summarize the states of those processes. -> ok running|paused|dead
#     hold PATH ARGUMENT...       Run hold.pl in a forked copy of the agent, and adopt it. -> ok PID START
#     adopt PID                   When the agent exits, terminate the container whose first process is PID.
#     signal NAME PID...          Send the signal KILL, STOP, CONT, USR1 or USR2.
#     write-file PID PATH CONTENT
#                                 Write a file under PID's root directory, creating any missing directories. New files
#                                 and directories inherit the owner and permissions of their parent directory, but a
#                                 file is executable only if it begins with #!.
#     make-folder PID PATH        Create a directory in the same way.
#     empty-folder PID PATH       Remove everything in a directory, without following symbolic links.
#     read-file PID PATH          -> ok CONTENT
#     identify PATH               -> ok BOOT:DEVICE:INODE, or only `ok` if there is no such file.
#     filter (NAME SCRIPT)...     Execute nft commands, separated by `;`, as one transaction in the namespace NAME.
#     namespace-path NAME         Return a path by which other programs on the machine can open the namespace. Unlike
#                                 /proc/PID/ns/net, it remains valid when a container restarts. -> ok PATH
#     finish                      Undo everything and exit.
#
# PATH, CONTENT, SCRIPT and ARGUMENT are encoded in hexadecimal. They have an x as a prefix, because they may be empty.
#
# When the agent exits, it also resumes the processes that it stopped, and deletes the table `inet labrys` from every
# namespace in which it executed `filter`.
package Node;
use strict;
use warnings;
use Errno;

my %filtered;    # The namespaces in which `filter` has been executed.
my %adopted;     # The processes to terminate when the agent exits.
my %stopped;     # The processes that the agent has stopped.
my @holds;       # The output pipes of the hold.pl processes. Closing one waits for that process to exit.

# A cache of each process's control groups, which `container` uses to find the container that a process belongs to.
# Reading them blocks while the kernel is creating or removing any group, which happens often with containers and can
# take a second on a busy machine. The agent therefore reads them only once per process, and tries the most likely
# processes first: those that have PID 1 in a container, from newest to oldest.
my %group_of;    # The keys have the form "PID START".
sub container {
    my ($id, $named) = @_;
    return ($id, start_of($id) || die "gone\n") if $id =~ /^\d{1,10}$/;
    $id =~ /^\w{12,}$/ or die "no container id\n";
    my (@first, @others);
    for my $pid (numbered_processes()) {
        my $process = [$pid, start_of($pid)];
        push @{ content("/proc/$pid/status") =~ /^NSpid:\t\d+\t1$/m ? \@first : \@others }, $process;
    }
    my $is_in = sub { index($group_of{"@{$_[0]}"} ||= content("/proc/$_[0][0]/cgroup"), $id) >= 0 };
    for my $process (sort { $b->[1] <=> $a->[1] } @first) { return @$process if $is_in->($process) }
    for my $process (@first) { return @$process if $process->[0] == ($named // 0) }
    # The container has no PID 1 of its own, which happens if a pod shares the machine's PID namespace. Return its
    # oldest process instead.
    for my $process (sort { $a->[1] <=> $b->[1] } @others) { return @$process if $is_in->($process) }
    die "gone\n";
}

sub numbered_processes { opendir(my $all, '/proc') or die "/proc: $!\n"; return grep { /^\d+$/ } readdir $all }

# Returns the start time of a process, which distinguishes it from later processes with the same ID. In the stat file,
# the start time is the 20th field after the parenthesized name.
sub start_of { (stat_of($_[0]))[19] // 0 }

sub stat_of { split ' ', content("/proc/$_[0]/stat") =~ s/.*\) //sr }

# Lists the processes of a container. Each process ID is followed by the letter that the kernel uses for the process's
# state.
sub container_processes {
    my ($id, $first, $start) = @_;
    return unless start_of($first) == $start;
    my $is_parent = $id eq $first || (readlink "/proc/$first/ns/pid") ne readlink '/proc/self/ns/pid';
    # The search misses a process whose parent exits in the meantime, because that process moves to a part of the tree that
    # has already been read. An empty result therefore counts only if two searches agree.
    for (my $before = '';;) {
        # If a pod shares the machine's PID namespace, its processes can be identified only by their control group.
        my @found = $is_parent ? descendants($first) : grep { index(content("/proc/$_/cgroup"), $id) >= 0 } numbered_processes();
        my @alive = map { content("/proc/$_/stat") =~ /.*\) ([^ZX])/s && !$adopted{$_} ? "$_$1" : () } @found;
        return @alive if @alive || "@found" eq $before;
        $before = "@found";
    }
}

# Returns the state of a container. Listing its processes takes a read for each of their threads, so the agent remembers
# one running process, and lists them again only if that one has stopped or exited.
my %running_in;    # The values have the form [PID, START].
sub container_state {
    my ($id, $first, $start) = @_;
    if (my $known = $running_in{"@_"}) {
        my ($state, $started) = (stat_of($known->[0]))[0, 19];
        return 'running' if ($state // 'X') !~ /[TZX]/ && $started == $known->[1] && start_of($first) == $start;
    }
    my @processes = container_processes($id, $first, $start);
    my ($running) = map { /^(\d+)[^T\d]$/ } @processes;
    $running_in{"@_"} = $running && [$running, start_of($running)];
    return $running ? 'running' : @processes ? 'paused' : 'dead';
}

# Whether the kernel lists the children of each process. If it does not, `descendants` has to read every process on the
# machine, which takes milliseconds.
my $has_lists = -e "/proc/$$/task/$$/children";
sub descendants {
    my @found = @_;
    my %children;
    for ($has_lists ? () : numbered_processes()) { push @{ $children{$1} }, $_ if content("/proc/$_/stat") =~ /.*\) \w (\d+)/s }
    for (my $i = 0; $i < @found; $i++) {
        my $tasks = "/proc/$found[$i]/task";
        if (!$has_lists) { push @found, @{ $children{ $found[$i] } // [] } }
        elsif (opendir(my $all, $tasks)) { push @found, split ' ', content("$tasks/$_/children") for grep { /^\d/ } readdir $all }
    }
    return @found;
}

# Runs hold.pl in a forked copy of the agent. For a local run with three nodes, this takes 20 ms less CPU time than
# starting a new Perl interpreter for each node.
sub hold {
    my ($program, @arguments) = map { decode($_) } @_;
    my $pid = open(my $output, '-|') // die "fork: $!\n";
    if ($pid == 0) {
        $SIG{$_} = 'DEFAULT' for qw(INT TERM HUP QUIT PIPE);
        ($0, @ARGV) = ("$program @arguments", @arguments);
        do $program;
        print STDERR $@ || "$program: $!\n";
        exit 1;
    }
    defined readline($output) or die "the process has exited\n";
    push @holds, $output;
    $adopted{$pid} = 1;
    return ($pid, start_of($pid));
}

sub send_signal {
    my ($name, @pids) = @_;
    for my $pid (@pids) {
        kill($name, $pid) or $!{ESRCH} or die "$pid: $!\n";
        if ($name eq 'STOP') { $stopped{$pid} = 1 } else { delete $stopped{$pid} }
    }
    return;
}

sub write_file {
    my ($pid, $path, $text) = (shift, map { decode($_) } @_);
    return in_root_of($pid, sub {
        my @folder = make_folders($path =~ s{/[^/]*$}{}r);
        my $is_new = !-e $path;
        open(my $file, '>:raw', $path) or die "$path: $!\n";
        inherit(\@folder, $file, $text =~ /^#!/ ? 0777 : 0666) if $is_new;
        print {$file} $text and close $file or die "$path: $!\n";
        return '';
    });
}

sub make_folder {
    my ($pid, $path) = @_;
    in_root_of($pid, sub { make_folders(decode($path)); '' });
    return;
}

sub empty_folder {
    my ($pid, $path) = @_;
    in_root_of($pid, sub { remove_entries(decode($path)); '' });
    return;
}

sub remove_entries {
    my ($folder) = @_;
    opendir(my $entries, $folder) or die "$folder: $!\n";
    for my $path (map { "$folder/$_" } grep { $_ ne '.' && $_ ne '..' } readdir $entries) {
        my $is_folder = !-l $path && -d _;
        if ($is_folder) { chmod 0700, $path; remove_entries($path) }
        ($is_folder ? rmdir $path : unlink $path) or die "$path: $!\n";
    }
}

# Creates the missing directories of a path, and returns the `stat` of the last directory.
sub make_folders {
    my ($parent, @folder) = ('', stat '/');
    for my $name (split m{/}, $_[0]) {
        if (mkdir $parent .= "$name/") { inherit(\@folder, $parent, 0777) } elsif (!$!{EEXIST}) { die "$parent: $!\n" }
        @folder = stat $parent;
    }
    return @folder;
}

# Gives a new file the same owner as its directory, whose `stat` is in `$folder`. The file's permissions are set to the
# bits that are present in both `$rights` and the directory's mode.
sub inherit {
    my ($folder, $file, $rights) = @_;
    chown(@$folder[4, 5], $file);
    chmod($rights & $folder->[2], $file);
}

sub read_file {
    my ($pid, $path) = @_;
    return 'x' . unpack 'H*', in_root_of($pid, sub { content(decode($path)) });
}

sub identify {
    my @found = stat decode($_[0]) or return;
    return join ':', content('/proc/sys/kernel/random/boot_id') =~ s/\s+//r, @found[0, 1];
}

# Runs `act` in a child process that has the same root directory as PID. This ensures that symbolic links, which the
# node may have created, cannot lead to files on the host machine.
sub in_root_of {
    my ($pid, $act) = @_;
    my ($root, $own) = map { join ' ', (stat $_)[0, 1] } "/proc/$pid/root/", '/';
    return $act->() if $root eq $own;
    require POSIX;
    my $child = open(my $output, '-|') // die "fork: $!\n";
    if ($child == 0) {
        syswrite STDOUT, eval { chroot "/proc/$pid/root" and chdir '/' or die $!{ENOENT} ? "gone\n" : "chroot: $!\n"; '=' . $act->() } // "!$@";
        POSIX::_exit(0);
    }
    my $result = read_all($output);
    $result =~ s/^=// or die $result =~ s/^!//r || "it was killed\n";
    return $result;
}

# Works like `in_root_of`, but returns a task, so that the agent can serve other requests while a disk is slow or hangs.
use constant BACKGROUND_SECONDS => 2;
sub in_background {
    my ($pid, $act) = @_;
    require POSIX;
    my $child = open(my $output, '-|') // die "fork: $!\n";
    if ($child == 0) {
        my ($root, $own) = map { join ' ', (stat $_)[0, 1] } "/proc/$pid/root/", '/';
        syswrite STDOUT, eval { $root eq $own or chroot "/proc/$pid/root" or die "chroot: $!\n"; '=' . $act->() } // "!$@";
        POSIX::_exit(0);
    }
    my $end = main::now() + BACKGROUND_SECONDS;
    return { poll => sub {
        $_[0]{due} = main::now() + 0.005;
        kill KILL => $child if main::now() > $end;
        vec(my $ready = '', fileno $output, 1) = 1;
        return unless select($ready, undef, undef, 0) > 0;
        my $result = read_all($output);
        $result =~ s/^=// or die $result =~ s/^!//r || "it took too long\n";
        return $result;
    } };
}

# Runs an nft script in each of the given namespaces. All scripts are started before any is waited for, so that the
# links are blocked at almost the same time.
sub filter {
    my @running;
    while (my ($name, $script) = splice(@_, 0, 2)) {
        $filtered{$name} = 1;
        push @running, main::in_namespace($name, sub { start_nft(decode($script)) });
    }
    my @errors = map { my $text = read_all($_); close($_) ? () : 'nft: ' . $text =~ s/\s*\n\s*/ /gr } @running;
    die "@errors\n" if @errors;
    return;
}

sub start_nft { open(my $output, '-|', 'sh', '-c', 'exec nft "$1" 2>&1', 'sh', $_[0]) or die "sh: $!\n"; return $output }

sub decode { pack 'H*', substr $_[0], 1 }

sub read_all { my ($file) = @_; local $/; return <$file> // '' }

sub content { open(my $file, '<:raw', $_[0]) or return ''; return read_all($file) }

# Put this step first among the agent's cleanup steps, because it terminates the nodes, and the other steps require
# them to have exited.
unshift @main::undo, sub {
    # Ignore errors, because the pod and its network namespace may already be gone.
    for (keys %filtered) { eval { filter($_, 'x' . unpack 'H*', 'delete table inet labrys') } }
    kill(CONT => keys %stopped);
    # The adopted processes are the nodes' supervisors (hold.c or hold.pl), which kill their nodes on SIGTERM.
    kill(TERM => keys %adopted);
    close $_ for @holds;
};

return {
    container => \&container, 'container-processes' => \&container_processes, 'container-state' => \&container_state,
    hold => \&hold, adopt => sub { $adopted{ $_[0] } = 1; return }, signal => \&send_signal, filter => \&filter,
    'make-folder' => \&make_folder, 'write-file' => \&write_file, 'read-file' => \&read_file, finish => sub { exit 0 },
    'empty-folder' => \&empty_folder,
    identify => \&identify, 'namespace-path' => sub { "/proc/$$/fd/" . fileno(main::namespace($_[0])->{handle}) },
};
