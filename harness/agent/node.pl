# Nodes in their places: processes, files, and packet filters. Part of the agent.
#
#   container ID                  -> ok PID START: the first process of the container, and when it was started. ID is the
#                                 engine's, or the process id of hold.pl, whose descendants are the node.
#   container-processes ID PID START
#                                 -> ok PID-AND-STATE...: the processes of the container, such as `812S`, except for an adopted
#                                 one; none if its first one has ended
#   hold PATH ARGUMENT...         run hold.pl in a copy of the agent, and adopt it -> ok PID START
#   adopt PID                     end the container, whose first process is PID, when the agent exits
#   signal NAME PID...            send a signal: KILL, STOP, CONT, USR1, USR2
#   write-file PID PATH CONTENT   write a file in PID's root folder, and create missing folders. New ones get the owner and the
#                                 rights of their folder. A file is executable only if it begins with #!.
#   make-folder PID PATH          create a folder in the same way
#   read-file PID PATH            -> ok CONTENT
#   filter (NAME SCRIPT)...       execute the commands of nft, separated by `;`, in the namespace NAME, in one transaction
#   namespace-path NAME           -> ok PATH, for other programs on the machine. Unlike /proc/PID/ns/net, it outlives the
#                                 restart of a container.
#   finish                        undo everything, and exit
#
# PATH, CONTENT, SCRIPT and ARGUMENT are hexadecimal, and start with an x, because they may be empty.
#
# When the agent exits, it also resumes the processes that it has stopped, and deletes the table `inet labrys` in each
# namespace in which it has executed `filter`.
package Node;
use strict;
use warnings;
use Errno;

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
    my ($program, @arguments) = map { decode($_) } @_;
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

# Creates the missing folders of a path, and returns the `stat` of the last one.
sub make_folders {
    my ($parent, @folder) = ('', stat '/');
    for my $name (split m{/}, $_[0]) {
        if (mkdir $parent .= "$name/") { inherit(\@folder, $parent, 0777) } elsif (!$!{EEXIST}) { die "$parent: $!\n" }
        @folder = stat $parent;
    }
    return @folder;
}

# Gives a new file the owner of the folder with this `stat`, and those of the given rights that the folder has.
sub inherit {
    my ($folder, $file, $rights) = @_;
    chown(@$folder[4, 5], $file);
    chmod($rights & $folder->[2], $file);
}

sub read_file {
    my ($pid, $path) = @_;
    return 'x' . unpack 'H*', in_root_of($pid, sub { content(decode($path)) });
}

# Run `act` in another process, whose root folder is that of PID. Links in it, which the node may have created, then lead
# to no file of the machine.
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

# All start before the first one is waited for, so that the cuts begin at almost the same time.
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

# First, because the others need that the nodes have ended.
unshift @main::undo, sub {
    # The pod may be gone, with its namespace.
    for (keys %filtered) { eval { filter($_, 'x' . unpack 'H*', 'delete table inet labrys') } }
    kill(CONT => keys %stopped);
    # hold then kills the node.
    kill(TERM => keys %adopted);
    close $_ for @holds;
};

return {
    container => \&container, 'container-processes' => \&container_processes,
    hold => \&hold, adopt => sub { $adopted{ $_[0] } = 1; return }, signal => \&send_signal, filter => \&filter,
    'make-folder' => \&make_folder, 'write-file' => \&write_file, 'read-file' => \&read_file, finish => sub { exit 0 },
    'namespace-path' => sub { "/proc/$$/fd/" . fileno(main::namespace($_[0])->{handle}) },
};
