# Probes of links. Part of the agent. Each end of a link has an agent, which may be the same one for both.
#
#   device-addresses ADDRESS      -> ok ADDRESS...: all addresses of the device that has ADDRESS, IPv4 first; none if no
#                                 device has it
#   source-address ADDRESS        -> ok ADDRESS: the source address of packets sent from here to ADDRESS
#   expect NAME LABEL             record datagrams with this label until `received` has reported them, for at most a minute
#                                 -> ok PORT [PORT6]: the UDP ports on which NAME receives them, for IPv4 and IPv6
#   send NAME ADDRESS PORT LABEL COUNT INTERVAL_MS BYTES
#                                 send COUNT datagrams -> ok TIME...: when each was sent, in ms of this machine's monotonic clock.
#                                 Ends early if the same agent has reported this label.
#   received NAME LABEL COUNT BYTES WAIT_MS [ENOUGH]
#                                 wait for COUNT datagrams, or for ENOUGH of them -> ok CORRUPTED (INDEX:TIME[:TIME...])...
#   listen NAME                   -> ok PORT: accepts one connection, within a minute
#   accept NAME PORT MS           -> ok held|reset|silent: the state of that connection after MS, or when the client closes it
#   connect NAME ADDRESS PORT MS  keep a connection busy for MS -> ok held|reset
#
# LABEL is two numbers joined by a hyphen, chosen by the harness.
#
# Each probe is a task. The event loop calls its `poll` whenever data has arrived and whenever the task is due; `poll`
# sends what is due and returns the response once it is complete. No task blocks, so probes run concurrently and never
# delay a cut.
use strict;
use warnings;
use Fcntl ();
use POSIX qw(:errno_h);
use Socket;

our (%namespaces, %probe_commands);
our %tasks;             # request id -> { due, poll }; poll returns the response, or nothing while the task is in progress
my %arrived;            # "NAMESPACE TEXT" -> [arrival time, ...]
my %corrupted;          # namespace -> number of datagrams that arrived corrupted
my %corrupted_before;   # label -> the same when `expect` was called
my %reported;           # label -> 1: `received` has responded
my %listening;          # "NAMESPACE PORT" -> socket
use constant { EXPECT_S => 60, CONNECT_S => 1, SIOCGIFADDR => 0x8915, TCP => 6, NODELAY => 1 };

sub start_task {
    my ($id, $command, @arguments) = @_;
    my $task = eval { $probe_commands{$command}->(@arguments) };
    return print "$id error $command: @{[ $@ =~ s/\s*\n.*//sr ]}\n" unless $task;
    $task->{due} = now();
    $tasks{$id} = $task;
    poll_tasks();
}

sub poll_tasks {
    receive();
    for my $id (keys %tasks) {
        next unless $tasks{$id};   # another task may have deleted it
        my @response = eval { $tasks{$id}{poll}->($tasks{$id}) };
        next unless @response || $@;
        print $@ ? "$id error " . $@ =~ s/\s*\n.*//sr . "\n" : join(' ', $id, 'ok', grep { defined } @response) . "\n";
        delete $tasks{$id};
    }
    (%arrived, %corrupted, %reported) = () unless %tasks;
}

sub receive {
    for my $name (keys %namespaces) {
        for my $socket (sockets($namespaces{$name})) {
            while (defined recv($socket, $_, 65536, 0)) {
                if (is_intact($_)) { push @{ $arrived{"$name $_"} }, now() }
                else               { $corrupted{$name}++ }
            }
        }
    }
}

# A datagram with its own checksum. The kernel would silently drop corrupted ones by the UDP checksum.
sub text_of {
    my ($label, $index, $bytes) = @_;
    my $text = 'labrys ' . ($label =~ s/-/ /r) . " $index";
    my $head = "$text " . unpack('%32C*', $text) . ' ';
    return $head . '.' x ($bytes - length $head);
}

sub is_intact { return $_[0] =~ /^(labrys \d+ \d+ \d+) (\d+) \.*$/ && unpack('%32C*', $1) == $2 }

sub socket_address {
    my ($address, $port) = @_;
    return pack_sockaddr_in($port, inet_aton($address) // die "no address $address\n") if $address !~ /:/;
    return pack_sockaddr_in6($port, Socket::inet_pton(AF_INET6, $address) // die "no address $address\n");
}

# Without link-local addresses. Temporary addresses (RFC 8981) come last.
sub device_addresses {
    my ($address) = @_;
    my %ipv6;   # device -> addresses
    if (open(my $all, '<', '/proc/net/if_inet6')) {
        for (sort { $a->[4] cmp $b->[4] } map { [split] } <$all>) {
            my ($hex, $scope, $device) = @$_[0, 3, 5];
            push @{ $ipv6{$device} }, Socket::inet_ntop(AF_INET6, pack 'H*', $hex) if hex $scope == 0;
        }
    }
    socket(my $any, PF_INET, SOCK_DGRAM, 0) or die "socket: $!\n";
    open(my $devices, '<', '/proc/net/dev') or die "/proc/net/dev: $!\n";
    for my $device (map { /^\s*(\S+):/ ? $1 : () } <$devices>) {
        my $request = pack 'a16 x24', $device;
        my @addresses = @{ $ipv6{$device} // [] };
        unshift @addresses, inet_ntoa(substr $request, 20, 4) if ioctl($any, SIOCGIFADDR, $request);
        return @addresses if grep { $_ eq $address } @addresses;
    }
    return;
}

sub source_address {
    my ($address) = @_;
    my $is_ipv6 = $address =~ /:/;
    socket(my $socket, $is_ipv6 ? PF_INET6 : PF_INET, SOCK_DGRAM, 0) or die "socket: $!\n";
    connect($socket, socket_address($address, 9)) or die "no route to $address: $!\n";
    return inet_ntoa((unpack_sockaddr_in(getsockname $socket))[1]) unless $is_ipv6;
    return Socket::inet_ntop(AF_INET6, (unpack_sockaddr_in6(getsockname $socket))[1]);
}

sub expect {
    my ($name, $label) = @_;
    my @ports = grep { defined } @{ namespace($name) }{qw(port port6)};
    $corrupted_before{$label} = $corrupted{$name} // 0;
    my $end = now() + EXPECT_S;
    # The agent records arrivals only while a task is in progress. This task does nothing else.
    $tasks{"expect $label"} = { due => $end, poll => sub { delete $tasks{"expect $label"} if now() >= $end; return } };
    return @ports;
}

sub send_datagrams {
    my ($name, $address, $port, $label, $count, $interval, $bytes) = @_;
    my $to = socket_address($address, $port);
    my $socket = namespace($name)->{ $address =~ /:/ ? 'socket6' : 'socket' } // die "no IPv6 here\n";
    my @sent;
    return { poll => sub {
        my ($task) = @_;
        while (@sent < $count && $task->{due} <= now()) {
            return 'reported' if $reported{$label};
            my $sent_at = now();
            # Only a full buffer delays the datagram. Other errors belong to earlier ones: the kernel reports an ICMP error
            # at the next send.
            if (!defined send($socket, text_of($label, scalar @sent, $bytes), 0, $to) && ($! == EAGAIN || $! == ENOBUFS)) {
                $task->{due} = $sent_at + 0.001;
                last;
            }
            push @sent, $sent_at;
            $task->{due} += $interval / 1e3;
            # After a pause many datagrams are due at once. Drain the receive buffer so that it does not overflow.
            receive() if @sent % 16 == 0;
        }
        return @sent < $count ? () : map { sprintf '%.3f', 1e3 * $_ } @sent;
    } };
}

sub received {
    my ($name, $label, $count, $bytes, $wait, $enough) = @_;
    namespace($name);
    my @texts = map { text_of($label, $_, $bytes) } 0 .. $count - 1;
    my ($end, $early_end);
    return { poll => sub {
        my ($task) = @_;
        $end //= now() + $wait / 1e3;
        my @arrivals = map { $arrived{"$name $_"} // [] } @texts;
        my $corrupted = ($corrupted{$name} // 0) - ($corrupted_before{$label} // 0);
        my $intact = grep { @$_ } @arrivals;
        # When all have arrived, wait 10 ms more for duplicates.
        $early_end //= now() + 0.01 if $corrupted + $intact >= $count;
        $early_end = now() if $intact && $intact >= ($enough // $count) && $intact < $count;
        my $until = $early_end // $end;
        if ($until > now()) { $task->{due} = $until; return }
        delete $corrupted_before{$label};
        delete $tasks{"expect $label"};
        $reported{$label} = 1;
        my @arrived = grep { @{ $arrivals[$_] } } 0 .. $#arrivals;
        return ($corrupted, map { join ':', $_, map { sprintf '%.3f', 1e3 * $_ } @{ $arrivals[$_] } } @arrived);
    } };
}

sub listen_for_connection {
    my ($name) = @_;
    my $server = tcp_socket($name);
    bind($server, pack_sockaddr_in(0, INADDR_ANY)) && listen($server, 1) or die "listen: $!\n";
    my ($port) = unpack_sockaddr_in(getsockname($server));
    $listening{"$name $port"} = $server;
    return $port;
}

sub accept_connection {
    my ($name, $port, $ms) = @_;
    my $server = delete $listening{"$name $port"} // die "nothing listens on port $port\n";
    my ($end, $accepted, $received);
    return { poll => sub {
        my ($task) = @_;
        return if $task->{due} > now();
        # The client started later and must close first: closing here while it still sends would reset the connection.
        $end //= now() + $ms / 1e3 + CONNECT_S;
        if (!$accepted && accept(my $connection, $server)) {
            $accepted = $connection;
            fcntl($accepted, Fcntl::F_SETFL(), Fcntl::O_NONBLOCK());
        }
        if ($accepted) {
            my $bytes = sysread($accepted, my $text, 4096);
            $received ||= $bytes;
            return 'reset' if !defined $bytes && $! == ECONNRESET;
            $end = 0 if defined $bytes && $bytes == 0;
        }
        return $received ? 'held' : 'silent' if $end <= now();
        $task->{due} = now() + 0.005;
        return;
    } };
}

sub connect_and_send {
    my ($name, $address, $port, $ms) = @_;
    my $client = tcp_socket($name);
    setsockopt($client, TCP, NODELAY, 1);
    connect($client, pack_sockaddr_in($port, inet_aton($address))) || $! == EINPROGRESS or die "connect: $!\n";
    my $end;
    return { poll => sub {
        my ($task) = @_;
        return if $task->{due} > now();
        $end //= now() + $ms / 1e3;
        my $written = syswrite($client, 'labrys ');
        return 'reset' if !defined $written && ($! == ECONNRESET || $! == EPIPE);
        return 'held' if $end <= now();
        $task->{due} = now() + 0.005;
        return;
    } };
}

sub tcp_socket {
    my ($name) = @_;
    in_namespace($name, sub {
        socket(my $socket, PF_INET, SOCK_STREAM | Socket::SOCK_NONBLOCK() | Socket::SOCK_CLOEXEC(), 0)
            or die "socket: $!\n";
        return $socket;
    });
}

%probe_commands = (
    %probe_commands,
    send => \&send_datagrams, received => \&received, accept => \&accept_connection, connect => \&connect_and_send,
);

{
    'device-addresses' => \&device_addresses,
    'source-address'   => \&source_address,
    expect             => \&expect,
    listen             => \&listen_for_connection,
}
