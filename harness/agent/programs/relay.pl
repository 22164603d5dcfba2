#!/usr/bin/perl
# Connects the harness's clients to nodes, from a machine or a pod that reaches them.
#
# All connections share stdin and stdout. Both carry frames: a connection's number (4 bytes), a letter, the length of the
# content (4 bytes), and the content.
#
#   o  open a connection to the address HOST:PORT
#   d  data
#   e  the end of data in this direction
#   c  the connection is closed; from the node's side, it may also have been refused or reset
use strict;
use warnings;
use Errno;
use Fcntl;
use Socket;

use constant { HEADER => 9, CHUNK => 65536, MAX_UNSENT => 64 << 20, TCP => 6, NODELAY => 1 };
my %connections;    # number -> { socket, unsent, is_open, is_read: all was read, ended: nothing follows `unsent` }
my %number_of;      # file descriptor -> number
my $unread = '';
binmode $_ for *STDIN, *STDOUT;
$SIG{PIPE} = 'IGNORE';

for (;;) {
    my ($reads, $writes) = ('', '');
    vec($reads, fileno(STDIN), 1) = 1;
    for my $connection (values %connections) {
        my $descriptor = fileno $connection->{socket};
        vec($reads, $descriptor, 1) = 1 if $connection->{is_open} && !$connection->{is_read};
        vec($writes, $descriptor, 1) = 1 if !$connection->{is_open} || $connection->{unsent} ne '';
    }
    next if select($reads, $writes, undef, undef) < 0;
    for my $descriptor (keys %number_of) {
        my $number = $number_of{$descriptor};
        flush($number) if vec($writes, $descriptor, 1);
        receive($number) if vec($reads, $descriptor, 1) && $connections{$number};
    }
    next unless vec($reads, fileno(STDIN), 1);
    sysread(STDIN, $unread, CHUNK, length $unread) or exit 0;
    while (length $unread >= HEADER) {
        my ($number, $kind, $length) = unpack 'N a N', $unread;
        last if length $unread < HEADER + $length;
        my $content = substr $unread, HEADER, $length;
        substr($unread, 0, HEADER + $length) = '';
        handle($number, $kind, $content);
    }
}

sub handle {
    my ($number, $kind, $content) = @_;
    return open_connection($number, $content) if $kind eq 'o';
    my $connection = $connections{$number} // return;
    return close_connection($number) if $kind eq 'c';
    $connection->{unsent} .= $content;
    $connection->{ended} = 1 if $kind eq 'e';
    # A node that reads nothing must not fill the memory.
    return fail($number) if length $connection->{unsent} > MAX_UNSENT;
    flush($number) if $connection->{is_open};
}

sub open_connection {
    my ($number, $address) = @_;
    my ($host, $port) = $address =~ /^(.*):(\d+)$/;
    my $is_ipv6 = $host =~ /:/;
    socket(my $socket, $is_ipv6 ? PF_INET6 : PF_INET, SOCK_STREAM | Socket::SOCK_NONBLOCK(), 0) or return send_frame($number, 'c');
    setsockopt($socket, TCP, NODELAY, 1);
    $connections{$number} = { socket => $socket, unsent => '' };
    $number_of{ fileno $socket } = $number;
    my $to = $is_ipv6 ? pack_sockaddr_in6($port, Socket::inet_pton(AF_INET6, $host)) : pack_sockaddr_in($port, inet_aton($host));
    connect($socket, $to) or $!{EINPROGRESS} or fail($number);
}

sub flush {
    my ($number) = @_;
    my $connection = $connections{$number};
    if (!$connection->{is_open}) {
        return fail($number) if unpack 'l', getsockopt($connection->{socket}, SOL_SOCKET, SO_ERROR);
        $connection->{is_open} = 1;
    }
    if ($connection->{unsent} ne '') {
        my $sent = syswrite $connection->{socket}, $connection->{unsent};
        return $!{EAGAIN} ? () : fail($number) unless defined $sent;
        substr($connection->{unsent}, 0, $sent) = '';
    }
    return unless $connection->{ended} && $connection->{unsent} eq '';
    shutdown($connection->{socket}, 1);
    $connection->{ended} = 0;
}

sub receive {
    my ($number) = @_;
    my $connection = $connections{$number};
    my $read = sysread $connection->{socket}, my $bytes, CHUNK;
    return $!{EAGAIN} ? () : fail($number) unless defined $read;
    return send_frame($number, 'd', $bytes) if $read;
    $connection->{is_read} = 1;
    send_frame($number, 'e');
}

sub fail { close_connection($_[0]); send_frame($_[0], 'c') }

sub close_connection {
    my $connection = delete $connections{ $_[0] } // return;
    delete $number_of{ fileno $connection->{socket} };
    close $connection->{socket};
}

sub send_frame {
    my ($number, $kind, $content) = (@_, '');
    my $frame = pack('N a N', $number, $kind, length $content) . $content;
    while ($frame ne '') { substr($frame, 0, syswrite(STDOUT, $frame) // exit 1) = '' }
}
