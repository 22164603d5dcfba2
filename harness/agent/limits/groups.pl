# The agent's commands for control groups (cgroup v1 and v2), which limit the total CPU time and memory of all the
# processes of a node.
#
#     move-to-group NAME PID...   Move the processes into the control group NAME, creating it if necessary. When the
#                                 agent exits, it removes the group once the processes have terminated.
#                                 -> ok PID..., all processes in the group except for the agent's own helpers
#     limit-cpu PID SHARE         Limit PID's control group to a fraction of one CPU core. 0 means no limit.
#     measure-cpu PID MS          Run a busy loop in PID's control group for MS milliseconds. Report the fraction of a
#                                 core that the loop received, and in how many scheduling periods the group was
#                                 throttled. -> ok SHARE PERIODS THROTTLED
#     trigger-oom-kill PID SPARE MS
#                                 Limit the memory of PID's control group to its current usage plus SPARE bytes. Then
#                                 allocate memory in the group until the kernel has killed the other processes, for at
#                                 most MS milliseconds. If the kernel kills only some of them, kill the rest.
#                                 -> ok killed|alive [COUNT], where COUNT is the group's number of OOM kills, if the
#                                 group still exists
#
# The commands refuse to act on a control group that this agent did not create. Any other group may contain other
# processes, which the agent cannot even see if they are in another PID namespace.
package Groups;
use strict;
use warnings;
use Errno;
use POSIX ();

use constant PERIOD_US => 20_000;
use constant MIB => 1 << 20;
use constant DETACH => 2;
use constant EXIT_SECONDS => 5;     # How long killed processes may take to leave their group.
my ($MOUNT, $UNMOUNT, $MEMFD_CREATE) = (POSIX::uname())[4] eq 'x86_64' ? (165, 166, 319) : (40, 39, 279);
my %mounts;             # Maps controllers to [mount point, handle that keeps our own mount alive].
my %created;            # The paths of the control groups that this agent created.
my %helpers;            # The IDs of the agent's child processes that are running in those groups.

sub move_to_group {
    my ($name, @pids) = @_;
    # The name may contain a process ID, which is unique only together with its namespace.
    $name .= '-' . (stat '/proc/self/ns/pid')[1];
    my %groups = map { create_group($name, $_) => 1 } qw(cpu memory);
    for my $group (keys %groups) {
        my $moved = grep { eval { write_file("$group/cgroup.procs", $_); 1 } || ($!{ESRCH} ? 0 : die $@) } @pids;
        die "gone\n" unless $moved;
    }
    return grep { !$helpers{$_} } map { members($_) } keys %groups;
}

# Creates a control group for one controller, as close to the root of the hierarchy as permissions allow. For root,
# that is the top level, where container engines also put their groups. For other users, it is the subtree that systemd
# has delegated to them, provided that this process is in that subtree.
sub create_group {
    my ($name, $controller) = @_;
    my ($top, $own, $is_v2) = hierarchy($$, $controller);
    my ($parent, $reason) = ($top, '');
    for my $step (split(m{(?=/)}, $own), '') {
        my $group = "$parent/$name" =~ s{//+}{/}gr;
        my $created = eval {
            die "the $controller controller is not available in $parent\n"
                if $is_v2 && read_file("$parent/cgroup.controllers") !~ /\b$controller\b/;
            write_file("$parent/cgroup.subtree_control", "+$controller") if $is_v2;
            # An empty group with outdated limits may be left over from before the node restarted, so replace it.
            rmdir $group;
            mkdir $group or $!{EEXIST} && $created{$group} or die "$group: $!\n";
        };
        return $created{$group} = $group if $created;
        $reason ||= $@;
        $parent .= $step;
    }
    die $reason;
}

sub remove_groups {
    for my $group (keys %created) {
        # Killed processes take a moment to leave their control group, so retry while the group is busy.
        for (1 .. 100) { last if rmdir $group or !$!{EBUSY}; select undef, undef, undef, 0.01 }
    }
}
push @main::undo, \&remove_groups;

sub limit_cpu {
    my ($pid, $share) = @_;
    my ($group, $is_v2) = group($pid, 'cpu');
    my $quota = $share > 0 ? int($share * PERIOD_US) : $is_v2 ? 'max' : -1;
    if ($is_v2) { write_file("$group/cpu.max", "$quota " . PERIOD_US) }
    else {
        write_file("$group/cpu.cfs_period_us", PERIOD_US);
        write_file("$group/cpu.cfs_quota_us", $quota);
    }
    return;
}

sub measure_cpu {
    my ($pid, $ms) = @_;
    my ($group) = group($pid, 'cpu');
    my ($began, $before) = (main::now(), cpu_periods($group));
    my $child = run_in_group($group, sub {
        my $end = main::now() + $ms / 1e3;
        1 while main::now() < $end;
        my ($user, $system) = times;
        return $user + $system;
    });
    return when_ended($child, sub {
        my ($used) = @_;
        my $after = cpu_periods($group);
        return (sprintf('%.3f', ($used || 0) / (main::now() - $began)), $after->[0] - $before->[0], $after->[1] - $before->[1]);
    });
}

sub trigger_oom_kill {
    my ($pid, $spare, $ms) = @_;
    my ($group, $is_v2) = group($pid, 'memory');
    my ($usage, $max, $max_swap, $events) = $is_v2
        ? qw(memory.current memory.max memory.swap.max memory.events)
        : qw(memory.usage_in_bytes memory.limit_in_bytes memory.memsw.limit_in_bytes memory.oom_control);
    for my $each (members($group)) {
        # The OOM kill is provoked by a helper process that allocates memory in the same group. Make the kernel kill
        # the node's processes before the helper. This works only while the helper itself uses less memory than the
        # group's limit.
        eval { write_file("/proc/$each/oom_score_adj", 1000) };
    }
    my $limit = read_file("$group/$usage") + $spare;
    write_file("$group/$max", $limit);
    # Disable swap for the group, because swapping would only delay the OOM kill.
    eval { write_file("$group/$max_swap", $is_v2 ? 0 : $limit) };
    my $end = main::now() + $ms / 1e3;
    my $child = run_in_group($group, sub {
        # Allocate through a memfd, which counts toward the group's memory usage but not toward the OOM score of this
        # process.
        my $name = 'labrys';
        my $memfd = syscall($MEMFD_CREATE, $name, 0);
        open(my $file, '>&=', $memfd) or die "memfd_create: $!\n";
        my $block = 'x' x MIB;
        for (my $written = 0; members($group) > 1 && main::now() < $end;) {
            # Write as many bytes as the group's entire memory limit. If we wrote fewer, the kernel could make room by
            # dropping cached pages instead of killing processes.
            if ($written <= $limit) { $written += syswrite($file, $block) || 0 }
            else                    { select undef, undef, undef, 0.01 }
        }
        return 0;
    });
    my $kills = sub { eval { read_file("$group/$events") =~ /^oom_kill (\d+)/m } };
    return when_ended($child, sub { (members($group) ? 'alive' : 'killed', $kills->()) }, sub {
        my ($helper_ended) = @_;
        return 1 unless $helper_ended || main::now() >= $end;
        # The helper cannot keep to the deadline by itself, because it waits inside the kernel until there is memory.
        # Removing the limits releases it, and also keeps any surviving processes from being killed later.
        eval { write_file("$group/$_", $is_v2 ? 'max' : -1) } for $max_swap, $max;
        # The kernel may need seconds for each process, or may choose the helper before the last one. A container ends
        # as a whole, so finish what the kernel has begun. One of the kills may be that of the helper.
        kill 'KILL', grep { $_ > 0 } members($group) if (($kills->())[0] // 0) > 1;
        return members($group) && main::now() < $end + EXIT_SECONDS;
    });
}

# Returns the IDs of the processes in a control group, or an empty list if the group no longer exists. A process of
# another PID namespace may appear as 0.
sub members {
    my ($group) = @_;
    return split /\n/, eval { read_file("$group/cgroup.procs") } // '';
}

# Returns [total, throttled]: the group's number of scheduling periods, and the number in which it was throttled.
sub cpu_periods {
    my ($group) = @_;
    my $stat = read_file("$group/cpu.stat");
    return [map { $stat =~ /^$_ (\d+)/m ? $1 : 0 } qw(nr_periods nr_throttled)];
}

# Returns the path of a process's control group for one controller, and whether the group uses cgroup v2. Fails unless
# this agent created the group.
sub group {
    my ($top, $path, $is_v2) = hierarchy(@_);
    my $group = "$top$path" =~ s{//+}{/}gr;
    $created{$group} or die "its $_[1] control group is $path, which may contain more than the node\n";
    return ($group, $is_v2);
}

sub hierarchy {
    my ($pid, $controller) = @_;
    for (split /\n/, read_file("/proc/$pid/cgroup")) {
        my ($controllers, $path) = /^\d+:([^:]*):(.*)/ or next;
        next unless grep { $_ eq $controller } split /,/, $controllers;
        return (mount_point($controllers), $path, 0);
    }
    my ($path) = read_file("/proc/$pid/cgroup") =~ /^0::(.*)/m or die "no control group has the controller $controller\n";
    return (mount_point(''), $path, 1);
}

# Returns a path at which the entire cgroup hierarchy is mounted writable. A container sees only its own group, so
# inside a container this function creates a second, detached mount of the hierarchy.
sub mount_point {
    my ($controllers) = @_;
    my $type = $controllers eq '' ? 'cgroup2' : 'cgroup';
    return ($mounts{$controllers} //= do {
        my ($existing) = map { $_->[4] } grep {
            my ($root, $flags, $options) = @$_[3, 5, -1];
            "@$_" =~ / - $type / && $root eq '/' && $flags =~ /^rw\b/ && !grep { ",$options," !~ /,$_,/ } split /,/, $controllers
        } map { [split] } split /\n/, read_file('/proc/self/mountinfo');
        defined $existing ? [$existing] : detached_mount($type, $controllers);
    })->[0];
}

sub detached_mount {
    # The arguments are copied into variables because Perl's syscall requires writable strings.
    my ($source, $at, $type, $options) = ('labrys', "/tmp/labrys-groups-$$", @_);
    # Accept an existing directory only if this user owns it, which means that a killed process left it behind. Reject
    # anything else, such as a symbolic link planted by another user.
    mkdir $at, 0700 or $!{EEXIST} && (lstat $at)[4] == $> && -d _ or die "$at: $!\n";
    my $mounted = syscall($MOUNT, $source, $at, $type, 0, $options) == 0;
    my $error = $!;
    my $opened = $mounted && open(my $handle, '<', $at);
    syscall($UNMOUNT, $at, DETACH) if $mounted;
    rmdir $at;
    $opened or die "mount $type $options: $error\n";
    return ["/proc/$$/fd/" . fileno($handle), $handle];
}

# Forks a child that calls `run` inside a control group. The child writes the return value to a pipe, or "!" followed
# by the error if `run` fails. It writes nothing if it is killed.
sub run_in_group {
    my ($group, $run) = @_;
    pipe(my $output, my $input) or die "pipe: $!\n";
    my $pid = fork() // die "fork: $!\n";
    if ($pid == 0) {
        eval {
            write_file("$group/cgroup.procs", $$);
            syswrite($input, $run->());
            1;
        } or syswrite($input, "!$@");
        POSIX::_exit(0);
    }
    $helpers{$pid} = 1;
    return { pid => $pid, output => $output };
}

# Returns a task for the agent's event loop. The task waits until the child process has exited and `wait_longer`
# returns false, and then passes the child's result to `respond`, which produces the agent's response. `wait_longer` is
# called every 10 ms, with whether the child has exited.
sub when_ended {
    my ($child, $respond, $wait_longer) = @_;
    my $ended;
    return { poll => sub {
        my ($task) = @_;
        $task->{due} = main::now() + 0.01;
        $ended ||= waitpid($child->{pid}, POSIX::WNOHANG()) != 0;
        delete $helpers{ $child->{pid} } if $ended;
        return if $wait_longer && $wait_longer->($ended) || !$ended;
        sysread($child->{output}, my $result, 1000);
        die substr($result, 1) if ($result // '') =~ /^!/;
        return $respond->($result);
    } };
}

sub read_file {
    open(my $file, '<', $_[0]) or die $!{ENOENT} || $!{ESRCH} ? "gone\n" : "$_[0]: $!\n";
    local $/;
    return <$file> // die "gone\n";
}

sub write_file {
    open(my $file, '>', $_[0]) or die "$_[0]: $!\n";
    defined(syswrite($file, $_[1])) or die "$_[0]: $!\n";
}

return {
    'move-to-group' => \&move_to_group, 'limit-cpu' => \&limit_cpu,
    'measure-cpu' => \&measure_cpu, 'trigger-oom-kill' => \&trigger_oom_kill,
};
