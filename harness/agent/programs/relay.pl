#!/usr/bin/perl
# Relays connections between the harness and the nodes. It runs on a machine or in a pod that can reach the nodes.
#
# All connections are multiplexed over stdin and stdout. In both directions, a frame consists of the connection's
# number (4 bytes), a letter, the length of the content (4 bytes), and the content. The letters are:
#
#     o  Open a connection to the address HOST:PORT. The relay replies with `o` when the connection is established.
#     r  The connection was refused.
#     l  Listen at the address from which this machine reaches HOST. The relay replies with `l` and HOST:PORT.
#     a  A listener has accepted a connection. The content is the new connection's number and the peer's IP address.
#     d  The content is data.
#     e  There is no more data in this direction.
#     c  The connection or the listener is closed. From the node's side, this means that it failed or was reset.
use strict;
use warnings;
use Errno;
use Fcntl;
use Socket;

use constant { HEADER => 9, CHUNK => 65536, MAX_UNSENT => 64 << 20, TCP => 6, NODELAY => 1 };
# Maps a number to { socket, unsent, is_connecting, is_read (reached EOF), ended (no data follows `unsent`) }.
my %connections;
my %listeners;      # Maps a number to a socket.
my ($unread, $last_accepted) = ('', 2**31 - 1);
$SIG{PIPE} = 'IGNORE';

# The event loop. A socket is neither readable nor writable while it is connecting. If the connection attempt fails,
# the next read reports the error.
for (;;) {
    my ($reads, $writes) = ('', '');
    vec($reads, fileno $_, 1) = 1 for *STDIN, values %listeners;
    for my $connection (values %connections) {
        vec($reads, fileno $connection->{socket}, 1) = 1 unless $connection->{is_read};
        vec($writes, fileno $connection->{socket}, 1) = 1
            if $connection->{unsent} ne '' || $connection->{ended} || $connection->{is_connecting};
    }
    next if select($reads, $writes, undef, undef) < 0;
    for my $number (keys %connections) {
        my $descriptor = fileno $connections{$number}{socket};
        receive($number) if vec($reads, $descriptor, 1);
        flush($number) if vec($writes, $descriptor, 1) && $connections{$number};
    }
    accept_connection($_) for grep { vec($reads, fileno $listeners{$_}, 1) } keys %listeners;
    next unless vec($reads, fileno(STDIN), 1);
    sysread(STDIN, $unread, CHUNK, length $unread) or exit 0;
    while (length $unread >= HEADER && length $unread >= HEADER + unpack('x5 N', $unread)) {
        handle(unpack 'N a N/a', substr($unread, 0, HEADER + unpack('x5 N', $unread), ''));
    }
}

sub handle {
    my ($number, $kind, $content) = @_;
    return open_connection($number, $content) if $kind eq 'o';
    return open_listener($number, $content) if $kind eq 'l';
    delete $listeners{$number};
    my $connection = $connections{$number} // return;
    if ($kind eq 'c') {
        syswrite($connection->{socket}, $connection->{unsent});
        return delete $connections{$number};
    }
    $connection->{unsent} .= $content;
    $connection->{ended} = 1 if $kind eq 'e';
    # Drop the connection if too much data is pending, so that a node that never reads cannot exhaust the relay's
    # memory.
    fail($number, 'c') if length $connection->{unsent} > MAX_UNSENT;
}

sub open_connection {
    my ($number, $address) = @_;
    my ($host, $port) = $address =~ /^\[?(.*?)\]?:(\d+)$/;
    my (undef, $to) = Socket::getaddrinfo($host, $port, { flags => Socket::AI_NUMERICHOST() });
    $to && socket(my $socket, $to->{family}, SOCK_STREAM | Socket::SOCK_NONBLOCK(), 0) or return fail($number, 'c');
    setsockopt($socket, TCP, NODELAY, 1);
    $connections{$number} = { socket => $socket, unsent => '', is_connecting => 1 };
    connect($socket, $to->{addr}) or $!{EINPROGRESS} or fail($number);
}

# Connecting a UDP socket makes the kernel choose a route and a source address, without sending any packets.
sub open_listener {
    my ($number, $host) = @_;
    my ($probe, $socket, $own);
    socket($probe, AF_INET, SOCK_DGRAM, 0)
        and connect($probe, pack_sockaddr_in(9, inet_aton($host) // INADDR_NONE))
        and $own = (unpack_sockaddr_in(getsockname $probe))[1]
        and socket($socket, AF_INET, SOCK_STREAM | Socket::SOCK_NONBLOCK(), 0)
        and bind($socket, pack_sockaddr_in(0, $own))
        and listen($socket, SOMAXCONN)
        or return send_frame($number, 'c', '');
    $listeners{$number} = $socket;
    send_frame($number, 'l', inet_ntoa($own) . ':' . (unpack_sockaddr_in(getsockname $socket))[0]);
}

sub accept_connection {
    my ($listener) = @_;
    my $peer = accept(my $socket, $listeners{$listener}) or return;
    fcntl($socket, F_SETFL, O_NONBLOCK);
    setsockopt($socket, TCP, NODELAY, 1);
    $connections{ ++$last_accepted } = { socket => $socket, unsent => '' };
    send_frame($listener, 'a', pack('N', $last_accepted) . inet_ntoa((unpack_sockaddr_in($peer))[1]));
}

sub flush {
    my ($number) = @_;
    my $connection = $connections{$number};
    my $sent = syswrite($connection->{socket}, $connection->{unsent}) // return $!{EAGAIN} || fail($number);
    send_frame($number, 'o', '') if delete $connection->{is_connecting};
    substr($connection->{unsent}, 0, $sent) = '';
    shutdown($connection->{socket}, SHUT_WR) if $connection->{unsent} eq '' && delete $connection->{ended};
}

sub receive {
    my ($number) = @_;
    my $connection = $connections{$number};
    my $read = sysread($connection->{socket}, my $bytes, CHUNK) // return $!{EAGAIN} || fail($number);
    $connection->{is_read} = $read == 0;
    send_frame($number, $read ? 'd' : 'e', $bytes);
}

# Drops a connection after the error in `$!`, and notifies the harness. Deleting the entry also closes its socket.
sub fail {
    my ($number, $kind) = (@_, $!{ECONNREFUSED} ? 'r' : 'c');
    delete $connections{$number};
    send_frame($number, $kind, '');
}

sub send_frame {
    my $frame = pack 'N a N/a*', @_;
    while ($frame ne '') { substr($frame, 0, syswrite(STDOUT, $frame) // exit 1) = '' }
}
