#!/usr/bin/env perl
# Connects a program that uses Maelstrom's protocol to a real network. Messages that the program writes to stdout are sent to
# their destination, and messages to it are written to its stdin. The bridges of all nodes communicate over TCP, so network
# faults affect the program's messages.
#
#   perl bridge.pl <node name> <n1=host:port,n2=host:port,…> <latency in ms> <program> [argument …]
#
# The protocol on these connections, one line each:
#
#   forward <number> <message>   from the bridge of another node
#   <message>                    between a client and the program, in both directions
#   names <name> …               send messages to these names over this connection
#   start                        send `init` to the program, unless it has started; replies ["started"] after its `init_ok`
#   once <message>               a message from a client, ignored if this process of the program has already received it
#   messages <cursor>            the messages sent and received since the cursor, for the report; replies ["messages", {…}]
#
# Written in Perl, like our other agents, because every Debian image includes it.

use strict;
use warnings;
use Errno qw(EAGAIN EINPROGRESS EINTR);
use Fcntl qw(F_GETFL F_SETFL O_NONBLOCK);
use IO::Select;
use POSIX ();
use Socket qw(:DEFAULT IPPROTO_TCP TCP_NODELAY);

# In seconds. A message that waits longer for a connection, or for its acknowledgement by TCP, is lost, along with all messages
# queued behind it. Otherwise TCP would deliver everything after a partition, however long it lasted.
use constant DELIVERY_TIMEOUT => 2;
use constant RETRY_INTERVAL => 0.02;
use constant TCP_USER_TIMEOUT => 18;
use constant MAX_EVENTS => 1 << 16;
use constant CHUNK => 1 << 18;

my ($self, $members, $latency, @command) = @ARGV;
my %address = map { split /=/, $_, 2 } split /,/, $members;
my %peer;             # Connections to other nodes, by node name.
my %by_name;          # Connections of clients and services, by their names.
my %stream;           # All connections and pipes, by file descriptor.
my %received_once;    # Messages that arrived with `once`.
my @before_init;      # Messages for the program that arrived before its `init_ok`.
my @delayed;          # Messages to other nodes, as [when to send it, node, line], in this order.
my @awaiting_start;   # Connections that wait for ["started"].
my $state = 'new';
my $clock_gettime = { x86_64 => 228, aarch64 => 113 }->{ (POSIX::uname())[4] };
my $epoch = int(rand(2**32)) * 2**20;    # Identifies this process, in cursors and message numbers.
my ($number, $discarded, @events) = ($epoch, 0);

$SIG{PIPE} = 'IGNORE';
my ($pid, $program) = run(@command);
$SIG{TERM} = sub { kill 'TERM', $pid };
my $listener = listen_at($address{$self});

while (1) {
    my ($reads, $writes) = (IO::Select->new($listener), IO::Select->new);
    for my $it (values %stream) {
        $reads->add($it->{in}) if $it->{in} && !$it->{connecting};
        $writes->add($it->{out}) if $it->{connecting} || length $it->{unsent};
    }
    my $connecting = grep { $_->{since} } values %peer;
    my $timeout = $connecting ? RETRY_INTERVAL : undef;
    if (@delayed) {
        my $left = ($delayed[0][0] - now()) / 1e9;
        $left = 0 if $left < 0;
        $timeout = $left if !defined $timeout || $left < $timeout;
    }
    my ($readable, $writable) = IO::Select->select($reads, $writes, undef, $timeout);
    for my $file (@{ $writable || [] }) { my $it = $stream{ fileno $file } or next; flush($it) }
    for my $file (@{ $readable || [] }) {
        if ($file == $listener) { accept_connections(); next }
        my $it = $stream{ fileno $file } or next;
        receive($it);
    }
    while (@delayed && $delayed[0][0] <= now()) { my (undef, $to, $line) = @{ shift @delayed }; send_to_node($to, $line) }
    for my $to (keys %peer) { retry($to) if $peer{$to}{since} }
}

# ── the program ──

sub run {
    my @argv = @_;
    pipe(my $stdin, my $to) and pipe(my $from, my $stdout) or die "cannot create pipes: $!\n";
    my $child = fork() // die "cannot fork: $!\n";
    if (!$child) {
        open STDIN, '<&', $stdin;
        open STDOUT, '>&', $stdout;
        close $_ for $stdin, $to, $from, $stdout;
        { no warnings; exec { $argv[0] } @argv }
        print STDERR "$argv[0] cannot be run: $!\n";
        POSIX::_exit(127);
    }
    close $stdin;
    close $stdout;
    my $it = { in => $from, out => $to, received => '', unsent => '', on_line => \&program_wrote, on_close => \&program_exited };
    nonblocking($_), $stream{ fileno $_ } = $it for $from, $to;
    return ($child, $it);
}

sub program_exited {
    waitpid $pid, 0;
    my $how = $? & 127 ? 'was ended by signal ' . ($? & 127) : 'exited with code ' . ($? >> 8);
    print STDERR "$command[0] $how\n";
    exit($? & 127 ? 1 : $? >> 8);
}

sub program_wrote {
    my (undef, $line) = @_;
    my ($to, $type) = header($line);
    return print STDERR "not a message, but stdout is reserved for messages: $line\n" unless defined $to;
    return init_reply($type, $line) if $to eq 'c0';
    return send_to_program($line) if $to eq $self;
    if ($address{$to}) {
        record('sent', ++$number, $to, $type);
        my $forward = "forward $number $line\n";
        return $latency ? push @delayed, [now() + $latency * 1e6, $to, $forward] : send_to_node($to, $forward);
    }
    return send_line($by_name{$to}, $line) if $by_name{$to};
    # A client that has timed out may have disconnected before its reply.
    print STDERR "unknown destination $to: $line\n" unless $to =~ /^c\d+$/;
}

sub send_to_program {
    my ($line) = @_;
    return push @before_init, $line if $state ne 'started';
    send_line($program, $line);
}

sub send_init {
    return if $state ne 'new';
    $state = 'starting';
    my $ids = join ',', map { "\"$_\"" } sort { substr($a, 1) <=> substr($b, 1) } keys %address;
    send_line($program, qq({"src":"c0","dest":"$self","body":{"type":"init","msg_id":1,"node_id":"$self","node_ids":[$ids]}}));
}

sub init_reply {
    my ($type, $line) = @_;
    return if $state eq 'started';
    if ($type ne 'init_ok') { print STDERR "the reply to init is not an init_ok: $line\n"; return }
    $state = 'started';
    send_line($program, $_) for splice @before_init;
    send_line($_, '["started"]') for splice @awaiting_start;
}

# ── connections from clients and other bridges ──

sub listen_at {
    my ($host, $port) = split /:/, $_[0];
    socket(my $socket, PF_INET, SOCK_STREAM, 0) or die "cannot create a socket: $!\n";
    setsockopt $socket, SOL_SOCKET, SO_REUSEADDR, 1;
    bind($socket, sockaddr_in($port, inet_aton($host))) && listen($socket, 512) or die "cannot listen at $_[0]: $!\n";
    nonblocking($socket);
    return $socket;
}

sub accept_connections {
    while (accept my $socket, $listener) {
        setsockopt $socket, IPPROTO_TCP, TCP_NODELAY, 1;
        open_stream($socket, \&handle_line, sub { my ($it) = @_; delete $by_name{$_} for grep { $by_name{$_} == $it } keys %by_name });
    }
}

sub handle_line {
    my ($it, $line) = @_;
    return send_to_program($line) if $line =~ /^\{/;
    my ($word, $rest) = split / /, $line, 2;
    if ($word eq 'forward') {
        my ($its, $message) = split / /, $rest, 2;
        my (undef, $type, $from) = header($message);
        record('arrived', $its, $from, $type);
        send_to_program($message);
    } elsif ($word eq 'names') { $by_name{$_} = $it for split / /, $rest }
    elsif ($word eq 'once') { send_to_program($rest) unless $received_once{$rest}++ }
    elsif ($word eq 'start') { $state eq 'started' ? send_line($it, '["started"]') : push @awaiting_start, $it; send_init() }
    elsif ($word eq 'messages') { send_line($it, events_since($rest // '')) }
}

# ── connections to other nodes ──

sub send_to_node {
    my ($to, $line) = @_;
    connect_to($to) unless $peer{$to};
    $peer{$to}{unsent} .= $line;
}

sub connect_to {
    my ($to, $since, $unsent) = @_;
    my ($host, $port) = split /:/, $address{$to};
    socket(my $socket, PF_INET, SOCK_STREAM, 0) or die "cannot create a socket: $!\n";
    setsockopt $socket, IPPROTO_TCP, TCP_NODELAY, 1;
    setsockopt $socket, IPPROTO_TCP, TCP_USER_TIMEOUT, DELIVERY_TIMEOUT * 1000;
    my $it = $peer{$to} = open_stream($socket, sub { }, sub { drop_peer($to) });
    @$it{qw(connecting tried since unsent)} = (1, now(), $since // now(), $unsent // '');
    connect($socket, sockaddr_in($port, inet_aton($host))) or $! == EINPROGRESS or connect_failed($it);
}

sub connect_failed {
    my ($it) = @_;
    delete $stream{ fileno $it->{in} };
    close $it->{in};
    $it->{refused} = 1;
}

# Reconnect if the connection was refused. Give up when the oldest message has waited for DELIVERY_TIMEOUT.
sub retry {
    my ($to) = @_;
    my $it = $peer{$to};
    if (now() - $it->{since} > DELIVERY_TIMEOUT * 1e9) { $it->{refused} ? drop_peer($to) : close_stream($it) }
    elsif ($it->{refused} && now() - $it->{tried} > RETRY_INTERVAL * 1e9) { connect_to($to, @$it{qw(since unsent)}) }
}

sub drop_peer {
    my ($to) = @_;
    delete $peer{$to};
    print STDERR "lost the connection to $to, and all messages in transit\n";
}

# ── line-based streams ──

sub open_stream {
    my ($socket, $on_line, $on_close) = @_;
    nonblocking($socket);
    my $it = { in => $socket, out => $socket, received => '', unsent => '', on_line => $on_line, on_close => $on_close };
    return $stream{ fileno $socket } = $it;
}

sub close_stream {
    my ($it) = @_;
    delete $stream{ fileno $it->{in} };
    close $it->{in};
    $it->{closed} = 1;
    $it->{on_close}->($it);
}

sub send_line {
    my ($it, $line) = @_;
    $it->{unsent} .= "$line\n";
    # Send immediately if possible, to keep the latency low: most messages are replies.
    flush($it) unless $it->{connecting};
}

sub flush {
    my ($it) = @_;
    return if $it->{closed};
    if ($it->{connecting}) {
        my $error = unpack 'i', getsockopt $it->{out}, SOL_SOCKET, SO_ERROR;
        return connect_failed($it) if $error;
        @$it{qw(connecting since)} = (0, undef);
    }
    while (length $it->{unsent}) {
        my $sent = syswrite $it->{out}, $it->{unsent}, CHUNK;
        if (defined $sent) { substr($it->{unsent}, 0, $sent) = ''; next }
        return if $! == EAGAIN || $! == EINTR;
        # If the program has closed its stdin, its exit is handled when its stdout ends.
        return $it == $program ? $it->{unsent} = '' : close_stream($it);
    }
}

sub receive {
    my ($it) = @_;
    my $had = length $it->{received};
    my $got = sysread $it->{in}, $it->{received}, CHUNK, $had;
    return if !defined $got && ($! == EAGAIN || $! == EINTR);
    return $it == $program ? program_exited() : close_stream($it) unless $got;
    my $end = rindex $it->{received}, "\n";
    return if $end < $had - 1 || $end < 0;
    my $complete = substr $it->{received}, 0, $end + 1, '';
    for my $line (split /\n/, $complete) {
        return if $it->{closed};
        $it->{on_line}->($it, $line) if length $line;
    }
}

sub nonblocking { fcntl $_[0], F_SETFL, fcntl($_[0], F_GETFL, 0) | O_NONBLOCK }

# ── parsing messages ──

# The destination, type and source of a message, or an empty list if the line is not one. It scans only as much of the JSON as
# it needs, and works without a JSON module, which some images lack.
sub header {
    my ($line) = @_;
    my ($depth, $key, $body, %top) = (0, '', 0);
    while ($line =~ /\G\s*+(?:"((?:[^"\\]++|\\.)*+)"(\s*+:)?|([\[{])|([\]}])|([^"\[\]{}]++))/gc) {
        if (defined $2) { $key = $1 }
        elsif (defined $1) {
            $top{$key} = $1 if $depth == 1;
            $top{type} = $1 if $body && $depth == 2 && $key eq 'type';
        }
        elsif (defined $3) { return if !$depth && $3 ne '{'; $body = $key eq 'body' if ++$depth == 2 }
        elsif (defined $4) { $body = 0 if --$depth == 1 }
        last if !$depth || defined $top{dest} && defined $top{src} && defined $top{type};
    }
    return defined $top{dest} ? ($top{dest}, $top{type} // '', $top{src} // '') : ();
}

# ── the message log ──

# The monotonic clock in nanoseconds, by a direct system call: clock faults change the results of library functions.
sub now {
    return time * 1e9 unless $clock_gettime;
    my $time = "\0" x 16;
    syscall $clock_gettime, 1, $time;
    my ($seconds, $nanoseconds) = unpack 'q2', $time;
    return $seconds * 1_000_000_000 + $nanoseconds;
}

sub record {
    my ($kind, $its, $peer, $type) = @_;
    discard(MAX_EVENTS >> 1) if @events >= MAX_EVENTS;
    push @events, sprintf '["%s",%d,"%s","%s",null,%d]', $kind, $its, $peer, $type, now();
}

# A cursor is "<epoch>.<number of events>". Events before it have been received and are discarded.
sub events_since {
    my ($its_epoch, $seen) = split /\./, $_[0];
    discard($seen - $discarded) if defined $seen && $its_epoch eq $epoch && $seen > $discarded;
    return sprintf '["messages",{"at":%d,"next":"%s.%d","events":[%s]}]', now(), $epoch, $discarded + @events, join ',', @events;
}

sub discard {
    my ($count) = @_;
    $count = @events if $count > @events;
    splice @events, 0, $count;
    $discarded += $count;
}
