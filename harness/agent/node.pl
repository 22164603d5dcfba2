# Nodes in their places: processes, files, and packet filters. Part of the agent.
#
#   container ID                  -> ok PID START: the first process of the container, and when it was started. ID is the
#                                 engine's, or the process id of hold.pl, whose descendants are the node.
#   container-processes ID PID START
#                                 -> ok PID-AND-STATE...: the processes of the container, such as `812S`, except for an adopted
#                                 one; none if its first one has ended
#   hold PATH ARGUMENT...         run hold.pl in a copy of the agent, and adopt it -> ok PID START. The words are
#                                 encoded as for write-file.
#   adopt PID                     end the container, whose first process is PID, when the agent exits
#   signal NAME PID...            send a signal: KILL, STOP, CONT, USR1
#   write-file PID PATH MODE CONTENT
#                                 write a file in PID's root folder, and create missing folders. New ones get the owner of
#                                 their folder, and at most its rights. PATH and CONTENT are hexadecimal, and start with an
#                                 x, because they may be empty.
#   append-file PID PATH MODE CONTENT
#   read-file PID PATH            -> ok CONTENT
#   filter (NAME SCRIPT)...       execute the commands of nft, separated by `;`, in the namespace NAME, in one transaction.
#                                 SCRIPT is hexadecimal.
#   namespace-path NAME           -> ok PATH, for other programs on the machine. Unlike /proc/PID/ns/net, it outlives the
#                                 restart of a container.
#   finish                        undo everything, and exit
#
# When the agent exits, it also resumes the processes that it has stopped, and deletes the table `inet labrys` in each
# namespace in which it has executed `filter`.
package Node;
use strict;
use warnings;
use Errno;
use Fcntl;

my %filtered;    # namespace -> 1
my %adopted;     # process -> 1
my %stopped;     # process -> 1
my @holds;       # their outputs; closing one waits for its end

# Reading the control group of a process waits while the kernel creates or removes any group, which containers do often.
# On a busy machine that takes a second. So it is read of few processes, and once of each: first of those that are number 1
# in a namespace directly below the machine's, beginning with the latest.
my %group_of;    # "process start" -> its control groups
sub container {
    my ($id) = @_;
    return ($id, start_of($id) || die "gone\n") if $id =~ /^\d{1,10}$/;
    $id =~ /^\w{12,}$/ or die "no container id\n";
    my (@first, @others);
    for my $pid (numbered_processes()) {
        my $process = [$pid, start_of($pid)];
        push @{ content("/proc/$pid/status") =~ /^NSpid:\t\d+\t1$/m ? \@first : \@others }, $process;
    }
    my $is_in = sub { index($group_of{"@{$_[0]}"} ||= content("/proc/$_[0][0]/cgroup"), $id) >= 0 };
    for my $process (sort { $b->[1] <=> $a->[1] } @first) { return @$process if $is_in->($process) }
    # The pod shares the machine's processes.
    for my $process (sort { $a->[1] <=> $b->[1] } @others) { return @$process if $is_in->($process) }
    die "gone\n";
}

sub numbered_processes { opendir(my $all, '/proc') or die "/proc: $!\n"; return grep { /^\d+$/ } readdir $all }

# The start time of a process, which distinguishes it from later ones with the same number. It is the 20th field after
# the name, which is in parentheses.
sub start_of { (split ' ', content("/proc/$_[0]/stat") =~ s/.*\) //sr)[19] // 0 }

# Each process number is followed by the kernel's letter for the state of the process.
sub container_processes {
    my ($id, $first, $start) = @_;
    return unless start_of($first) == $start;
    my $is_parent = $id eq $first || (readlink "/proc/$first/ns/pid") ne readlink '/proc/self/ns/pid';
    # If the pod shares the machine's processes, only the control group says which are its own.
    my @found = $is_parent ? descendants($first) : grep { index(content("/proc/$_/cgroup"), $id) >= 0 } numbered_processes();
    return map { content("/proc/$_/stat") =~ /.*\) ([^ZX])/s && !$adopted{$_} ? "$_$1" : () } @found;
}

# A process and its descendants. Without the kernel's lists of children, all processes are read, which takes milliseconds.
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

# A local run of three nodes takes 20 ms less processor time than if the harness starts Perl for each.
sub hold {
    my ($program, @arguments) = map { pack 'H*', substr $_, 1 } @_;
    my $pid = open(my $output, '-|') // die "fork: $!\n";
    if ($pid == 0) {
        $SIG{$_} = 'DEFAULT' for qw(INT TERM HUP QUIT PIPE);
        ($0, @ARGV) = ("$program @arguments", @arguments);
        do $program;
        print STDERR $@ || "$program: $!\n";
        exit 1;
    }
    defined readline($output) or die "it has ended\n";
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

sub write_file { my ($pid, $path, $mode, $text) = @_; save($pid, $path, $mode, $text, O_TRUNC) }
sub append_file { my ($pid, $path, $mode, $text) = @_; save($pid, $path, $mode, $text, O_APPEND) }

sub save {
    my ($pid, $path, $mode, $text, $how) = @_;
    ($path, $text) = map { pack 'H*', substr $_, 1 } $path, $text;
    return in_root_of($pid, sub {
        my $before = umask 0;
        my ($parent, @folder) = ('', stat '/');
        for my $name (split m{/}, $path =~ s{/[^/]*$}{}r) {
            my $is_new = mkdir $parent .= "$name/", $folder[2] & 0777 or $!{EEXIST} or die "$parent: $!\n";
            chown(@folder[4, 5], $parent) if $is_new == 1;
            @folder = stat $parent;
        }
        my $exists = -e $path;
        my $opened = sysopen(my $file, $path, O_WRONLY | O_CREAT | $how, oct($mode) & $folder[2]);
        umask $before;
        $opened or die "$path: $!\n";
        chown(@folder[4, 5], $path) unless $exists;
        for (my $at = 0; $at < length $text;) { $at += syswrite($file, $text, 65536, $at) // die "$path: $!\n" }
        return '';
    });
}

sub read_file {
    my ($pid, $path) = @_;
    $path = pack 'H*', substr $path, 1;
    return 'x' . unpack 'H*', in_root_of($pid, sub { content($path) });
}

# Run `act` in another process, whose root folder is that of PID. Links in it, which the node may have created, then lead
# to no file of the machine.
sub in_root_of {
    my ($pid, $act) = @_;
    my ($root, $own) = map { join ' ', (stat $_)[0, 1] } "/proc/$pid/root/", '/';
    return $act->() if $root eq $own;
    require POSIX;
    pipe(my $output, my $input) or die "pipe: $!\n";
    my $child = fork() // die "fork: $!\n";
    if ($child == 0) {
        my $result = eval { chroot "/proc/$pid/root" and chdir '/' or die $!{ENOENT} ? "gone\n" : "chroot: $!\n"; '=' . $act->() };
        syswrite($input, $result // "!$@");
        POSIX::_exit(0);
    }
    close $input;
    my $result = do { local $/; <$output> } // '';
    waitpid $child, 0;
    $result =~ s/^=// or die $result =~ s/^!//r || "it was killed\n";
    return $result;
}

# All start before the first one is waited for, so that the cuts begin at almost the same time.
sub filter {
    my @running;
    while (my ($name, $script) = splice(@_, 0, 2)) {
        $filtered{$name} = 1;
        push @running, [main::in_namespace($name, sub { start_nft(pack 'H*', $script) })];
    }
    my @errors = map {
        my ($pid, $output) = @$_;
        my $text = do { local $/; <$output> } // '';
        waitpid $pid, 0;
        $? ? 'nft: ' . $text =~ s/\s*\n\s*/ /gr : ();
    } @running;
    die "@errors\n" if @errors;
    return;
}

sub start_nft {
    my ($script) = @_;
    require POSIX;
    pipe(my $in, my $to_nft) && pipe(my $from_nft, my $out) or die "pipe: $!\n";
    my $pid = fork() // die "fork: $!\n";
    if ($pid == 0) {
        open(STDIN, '<&', $in);
        open($_, '>&', $out) for \*STDOUT, \*STDERR;
        exec 'nft', '-f', '-' or do { print "nft: $!\n"; POSIX::_exit(127) };
    }
    close $_ for $in, $out;
    syswrite($to_nft, "$script\n");
    return ($pid, $from_nft);
}

sub content { open(my $file, '<:raw', $_[0]) or return ''; local $/; return <$file> // '' }

# First, because the others need that the nodes have ended.
unshift @main::undo, sub {
    # The pod may be gone, with its namespace.
    for (keys %filtered) { eval { filter($_, unpack 'H*', 'delete table inet labrys') } }
    kill(CONT => keys %stopped);
    # hold then kills the node.
    kill(TERM => keys %adopted);
    close $_ for @holds;
};

return {
    container => \&container, 'container-processes' => \&container_processes,
    hold => \&hold, adopt => sub { $adopted{ $_[0] } = 1; return }, signal => \&send_signal, filter => \&filter,
    'write-file' => \&write_file, 'append-file' => \&append_file, 'read-file' => \&read_file, finish => sub { exit 0 },
    'namespace-path' => sub { "/proc/$$/fd/" . fileno(main::namespace($_[0])->{handle}) },
};
