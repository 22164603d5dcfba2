#!/usr/bin/perl
# The network agent, which creates the nodes' network namespaces, and blocks and probes the links between them.
#
# One agent process serves any number of network namespaces. Because a socket belongs to the namespace in which it was
# opened, the agent enters each namespace only once, and after that it can block a link with a single system call. The
# agent is written in Perl because every Debian system has perl-base. It does not need iproute2, nftables or any tool
# in the nodes' images.
#
# The agent reads one request per line from stdin, in the form `ID COMMAND ARGUMENT...`, and writes `ID ok VALUE...` or
# `ID error REASON` to stdout. Probes take time, so responses may arrive out of order. The agent exits when stdin is
# closed.
#
#     agent.pl [LEASE]
#
# If LEASE is given, the agent also exits after LEASE seconds without input. This covers the case in which the
# harness's machine loses power or network access, and therefore never closes stdin.
#
#     create-namespace NAME       Create a network namespace. -> ok PATH, which can be passed to nsenter --net=PATH
#     enter NAME PATH             Open an existing namespace, such as /proc/PID/ns/net, and call it NAME.
#     bridge NAME DEVICE MAC ADDRESS MASK [ADDRESS6]
#                                 Create a bridge and bring it up. Fails with "File exists" if there already is one.
#     veth NAME BRIDGE PORT OTHER DEVICE MAC ADDRESS MASK [ADDRESS6]
#                                 Create a veth pair from PORT on NAME's BRIDGE to DEVICE in OTHER, and bring it up.
#     delete-device NAME DEVICE   Delete a device. Deleting one end of a veth pair deletes both ends.
#     neighbour (NAME ADDRESS MAC)...
#                                 Add permanent neighbor entries, so that NAME sends packets for ADDRESS to MAC.
#                                 Bridges discard packets that are sent to 01:80:c2:00:00:01.
#
# More commands are defined in node.pl, assertions.pl and the Perl files in clocks/, limits/ and links/. Each of those
# files lists its commands at the top.
use strict;
use warnings;
use Config;
use Socket;

my ($SETNS, $UNSHARE, $CLOCK) = $Config{archname} =~ /^x86_64/ ? (308, 272, 228) : (268, 97, 113);
use constant { NEWNET => 0x40000000, MONOTONIC => 1 };
use constant { SIOCSIFFLAGS => 0x8914, SIOCSIFADDR => 0x8916, SIOCSIFNETMASK => 0x891c, SIOCSIFHWADDR => 0x8924 };
use constant { SIOCGIFINDEX => 0x8933, SIOCSARP => 0x8955 };
use constant { NEWLINK => 16, DELLINK => 17, NEWADDR => 20, NEWNEIGH => 28 };
use constant { CREATE_EXCLUSIVELY => 0x600, CREATE_OR_REPLACE => 0x500 };
use constant { ADDRESS => 1, NAME => 3, MASTER => 10, LINKINFO => 18, NAMESPACE => 28 };
use constant { ADDRESS6 => 1, LOCAL6 => 2, AT6 => 1, MAC6 => 2, CERTAIN => 2, PERMANENT => 0x80 };
use constant { KIND => 1, DATA => 2, PEER => 1, MULTICAST_SNOOPING => 23 };
use constant { UP => 0x41, COMPLETE_AND_PERMANENT => 6, ETHERNET => 1, NO_CHECKSUM => 11 };
use constant FORCE_BUFFER_SIZES => 33, 32;   # SO_RCVBUFFORCE and SO_SNDBUFFORCE, which need CAP_NET_ADMIN

our %namespaces;      # Maps a name to { handle, socket, port }, plus { socket6, port6, device } for IPv6.
our %tasks;           # The commands in progress, as request ID -> { due, poll }. See links/probes.pl.

my %commands = (
    'create-namespace' => \&create_namespace, enter => \&enter, bridge => \&bridge, veth => \&veth,
    'delete-device' => \&delete_device, neighbour => \&neighbour,
);
my ($folder) = $0 =~ m{^(.*)/};
$folder //= '.';
# The files that define additional commands. They are loaded only when a request names a command that is not yet known,
# because loading all of them takes 15 ms and most runs need only a few.
my @unread = ("$folder/node.pl", "$folder/assertions.pl", glob("$folder/{clocks,limits,links}/*.pl"));
our @undo;              # The cleanup functions that run at exit, in this order.
my $agent_pid = $$;
END { if ($$ == $agent_pid) { $_->() for @undo } }

$SIG{$_} = 'IGNORE' for qw(INT TERM HUP QUIT PIPE);
$| = 1;
open(my $own_namespace, '<', '/proc/self/ns/net') or die "network namespaces are not available: $!\n";
serve();

sub serve {
    my ($lease) = @ARGV;
    my ($unread, $last_input) = ('', now());
    for (;;) {
        my $ready = '';
        vec($ready, fileno($_), 1) = 1 for *STDIN, map { sockets($_) } defined &poll_tasks ? values %namespaces : ();
        my ($next) = sort { $a <=> $b } (map { $_->{due} } values %tasks), $lease ? $last_input + $lease : ();
        my $wait = defined $next ? $next - now() : undef;
        # A signal can interrupt select (see assertions.pl), in which case the loop starts over.
        next if select($ready, undef, undef, defined $wait && $wait < 0 ? 0 : $wait) < 0 && $!{EINTR};
        poll_tasks() if defined &poll_tasks;
        if (!vec($ready, fileno(STDIN), 1)) { exit 0 if $lease && now() - $last_input > $lease; next }
        sysread(STDIN, $unread, 65536, length $unread) or exit 0;
        $last_input = now();
        handle_request($1) while $unread =~ s/^(.*)\n//;
    }
}

sub handle_request {
    my ($id, $command, @arguments) = split ' ', $_[0];
    return unless defined $command;
    read_commands() until $commands{$command} || !@unread;
    my @result = eval { ($commands{$command} // die "unknown command $command\n")->(@arguments) };
    return respond($id, $@ && "$command @arguments: $@", @result) unless ref $result[0];
    # The command takes time, so it has returned a task. Start the task before reading the next request, so that a
    # probe's packets are sent before a later request starts to wait for them.
    $tasks{$id} = { %{ $result[0] }, due => now() };
    read_commands() until defined &poll_tasks;
    poll_tasks();
}

sub respond {
    my ($id, $error, @values) = @_;
    print join(' ', $id, $error ? ('error', $error =~ s/\s*\n.*//sr) : ('ok', grep { defined } @values)), "\n";
}

sub read_commands {
    my $file = shift @unread;
    my $added = do $file or die "$file: ", $@ || $!, "\n";
    %commands = (%commands, %$added);
}

# --- Namespaces

sub create_namespace {
    my ($name) = @_;
    syscall($UNSHARE, NEWNET) == 0 or die "unshare: $!\n";
    my $opened = eval { open_sockets($name, '/proc/self/ns/net') };
    my $error = $@;
    setns($own_namespace);
    die $error unless $opened;
    flags($namespaces{$name}, 'lo', UP);
    return "/proc/$$/fd/" . fileno($namespaces{$name}{handle});
}

sub enter {
    my ($name, $path) = @_;
    # Skip setns if the agent is already in this namespace. The call requires CAP_SYS_ADMIN, which some agents do not
    # have.
    if ((readlink($path) // '') eq readlink '/proc/self/ns/net') { open_sockets($name, $path); return }
    open(my $handle, '<', $path) or die "$!\n";
    setns($handle);
    my $opened = eval { open_sockets($name, '/proc/self/ns/net') };
    my $error = $@;
    setns($own_namespace);
    die $error unless $opened;
    return;
}

# Opens the sockets that are used for probes and ioctl calls, in the current network namespace.
sub open_sockets {
    my ($name, $path) = @_;
    open(my $handle, '<', $path) or die "$path: $!\n";
    socket(my $socket, PF_INET, SOCK_DGRAM | Socket::SOCK_NONBLOCK() | Socket::SOCK_CLOEXEC(), 0) or die "socket: $!\n";
    bind($socket, pack_sockaddr_in(0, INADDR_ANY)) or die "bind: $!\n";
    # Disable UDP checksums, so that corrupted datagrams are delivered and can be counted.
    setsockopt($socket, SOL_SOCKET, NO_CHECKSUM, 1);
    setsockopt($socket, SOL_SOCKET, $_, 4 << 20) for SO_RCVBUF, SO_SNDBUF, FORCE_BUFFER_SIZES;
    my ($port) = unpack_sockaddr_in(getsockname($socket));
    $namespaces{$name} = { handle => $handle, socket => $socket, port => $port };
    # Opening an IPv6 socket fails if the kernel does not support IPv6. The namespace then has only the IPv4 socket.
    if (socket(my $socket6, PF_INET6, SOCK_DGRAM | Socket::SOCK_NONBLOCK() | Socket::SOCK_CLOEXEC(), 0)) {
        setsockopt($socket6, Socket::IPPROTO_IPV6(), Socket::IPV6_V6ONLY(), 1);
        bind($socket6, pack_sockaddr_in6(0, Socket::IN6ADDR_ANY())) or return 1;
        @{ $namespaces{$name} }{qw(socket6 port6)} = ($socket6, (unpack_sockaddr_in6(getsockname($socket6)))[0]);
    }
    return 1;
}

sub sockets { grep { defined } @{ $_[0] }{qw(socket socket6)} }

sub in_namespace {
    my ($name, $run) = @_;
    # As in `enter`, skip setns if the agent is already in this namespace.
    return $run->() if (stat namespace($name)->{handle})[1] == (stat $own_namespace)[1];
    setns(namespace($name)->{handle});
    my @result = eval { $run->() };
    my $error = $@;
    setns($own_namespace);
    die $error if $error;
    return wantarray ? @result : $result[0];
}

sub setns { syscall($SETNS, fileno($_[0]), NEWNET) == 0 or die "setns: $!\n" }

sub namespace { $namespaces{ $_[0] } // die "no namespace $_[0]\n" }

# --- Devices

sub bridge {
    my ($name, $device, $mac, $address, $mask, $address6) = @_;
    my $namespace = namespace($name);
    # Disable multicast snooping. If it is enabled, the bridge sends its own group membership reports, which tests
    # would count as traffic.
    my $no_snooping = attribute(MULTICAST_SNOOPING, pack('C', 0));
    netlink($namespace, NEWLINK, CREATE_EXCLUSIVELY,
        interface() . attribute(NAME, "$device\0") . attribute(ADDRESS, bytes_of($mac))
            . attribute(LINKINFO, kind('bridge', $no_snooping)));
    without_ipv6($namespace, $device) unless defined $address6;
    address($namespace, $device, $address, $mask);
    address6($namespace, $device, $address6);
    flags($namespace, $device, UP);
    return;
}

sub veth {
    my ($name, $bridge, $port, $other, $device, $mac, $address, $mask, $address6) = @_;
    my ($near, $far) = (namespace($name), namespace($other));
    my $peer = interface() . attribute(NAME, "$device\0") . attribute(ADDRESS, bytes_of($mac))
        . attribute(NAMESPACE, pack('L', fileno($far->{handle})));
    netlink($near, NEWLINK, CREATE_EXCLUSIVELY,
        interface() . attribute(NAME, "$port\0") . attribute(MASTER, pack('L', index_of($near, $bridge)))
            . attribute(LINKINFO, kind('veth', attribute(PEER, $peer))));
    without_ipv6($near, $port);
    flags($near, $port, UP);
    without_ipv6($far, $device) unless defined $address6;
    address($far, $device, $address, $mask);
    address6($far, $device, $address6);
    flags($far, $device, UP);
    return;
}

# Disables IPv6 on a device, so that traffic cannot bypass a blocked link through an IPv6 address. Does nothing if the
# kernel does not support IPv6.
sub without_ipv6 { my ($namespace, $device) = @_; setting6($namespace, $device, 'disable_ipv6', 1) }

# Assigns an IPv6 address to a device, and makes sure that it is the only one. The device neither derives a link-local
# address from its MAC address nor accepts addresses from router advertisements.
sub address6 {
    my ($namespace, $device, $address) = @_;
    return unless defined $address;
    setting6($namespace, $device, @$_) for [addr_gen_mode => 1], [accept_ra => 0], [router_solicitations => 0];
    my $bytes = Socket::inet_pton(AF_INET6, $address) // die "invalid address $address\n";
    netlink($namespace, NEWADDR, CREATE_EXCLUSIVELY,
        pack('C C C C L', AF_INET6, 64, CERTAIN, 0, index_of($namespace, $device))
            . attribute(LOCAL6, $bytes) . attribute(ADDRESS6, $bytes));
    $namespace->{device} = $device;
}

sub setting6 {
    my ($namespace, $device, $name, $value) = @_;
    setns($namespace->{handle});
    if (open(my $switch, '>', "/proc/sys/net/ipv6/conf/$device/$name")) { syswrite($switch, $value) }
    setns($own_namespace);
}

sub delete_device {
    my ($name, $device) = @_;
    my $namespace = namespace($name);
    netlink($namespace, DELLINK, 0, interface(index_of($namespace, $device)));
    return;
}

sub neighbour {
    while (my ($name, $address, $mac) = splice(@_, 0, 3)) {
        if ($address =~ /:/) { neighbour6(namespace($name), $address, $mac); next }
        control(namespace($name), SIOCSARP,
            pack('a16 S a14 l a16 a16', internet($address), ETHERNET, bytes_of($mac), COMPLETE_AND_PERMANENT, '', ''));
    }
    return;
}

sub neighbour6 {
    my ($namespace, $address, $mac) = @_;
    my $device = $namespace->{device} // 'eth0';
    netlink($namespace, NEWNEIGH, CREATE_OR_REPLACE,
        pack('C x3 l S C C', AF_INET6, index_of($namespace, $device), PERMANENT, 0, 0)
            . attribute(AT6, Socket::inet_pton(AF_INET6, $address)) . attribute(MAC6, bytes_of($mac)));
}

sub address {
    my ($namespace, $device, $address, $mask) = @_;
    control($namespace, SIOCSIFADDR, pack('a16 a16 x8', $device, internet($address)));
    control($namespace, SIOCSIFNETMASK, pack('a16 a16 x8', $device, internet($mask)));
}

sub flags { my ($namespace, $device, $flags) = @_; control($namespace, SIOCSIFFLAGS, pack('a16 S x22', $device, $flags)) }

sub index_of { my ($namespace, $device) = @_; unpack('x16 l', control($namespace, SIOCGIFINDEX, pack('a16 x24', $device))) }

sub internet { pack('S n a4 x8', AF_INET, 0, inet_aton($_[0]) // die "invalid address $_[0]\n") }

sub bytes_of { pack('C6', map { hex } split /:/, $_[0]) }

sub control {
    my ($namespace, $request, $argument) = @_;
    ioctl($namespace->{socket}, $request, $argument) or die "$!\n";
    return $argument;
}

# --- Netlink

sub interface { pack('C x S l L L', 0, 0, $_[0] // 0, 0, 0) }

sub kind { my ($kind, $data) = @_; attribute(KIND, "$kind\0") . attribute(DATA, $data) }

sub attribute {
    my ($type, $data) = @_;
    return pack('S S a*', 4 + length $data, $type, $data) . "\0" x (-length($data) % 4);
}

# Sends one netlink request to the kernel and waits for the acknowledgment.
sub netlink {
    my ($namespace, $type, $flags, $body) = @_;
    setns($namespace->{handle});
    my $opened = socket(my $socket, 16, SOCK_RAW | Socket::SOCK_CLOEXEC(), 0);
    setns($own_namespace);
    $opened or die "netlink: $!\n";
    send($socket, pack('L S S L L a*', 16 + length $body, $type, 5 | $flags, 1, 0, $body), 0) or die "netlink: $!\n";
    sysread($socket, my $reply, 8192) or die "netlink: $!\n";
    my ($kind, $error) = unpack('x4 S x10 l', $reply);
    return if $kind == 2 && $error == 0;
    $! = -$error;
    die "$!\n";
}

sub now {
    my $clock = "\0" x 16;
    syscall($CLOCK, MONOTONIC, $clock);
    my ($seconds, $nanoseconds) = unpack('q q', $clock);
    return $seconds + $nanoseconds / 1e9;
}
