# The agent's command that finds out which of a node's processes have been ended by a signal.
#
#     signaled NAME PROCESS...  Watch these processes from now on. Return a signal's number for each process that was
#                               watched under NAME before, and that a signal has ended since. -> ok SIGNAL...
#
# A process file descriptor provides the exit status even after the parent has collected it, so the processes are
# neither traced nor changed. This requires Linux 6.15. On older kernels, the result is always empty.
package Signals;
use strict;
use warnings;

use constant { PIDFD_OPEN => 434, PIDFD_GET_INFO => 0xC040FF0B, PIDFD_INFO_EXIT => 8, INFO_BYTES => 64 };
# The usual limit on open files is 1,024, and the agent needs some for its other commands.
use constant MOST_WATCHED => 600;

my %watched;    # Maps NAME to { PROCESS => handle }.

sub signaled {
    my ($name, @processes) = @_;
    my ($handles, @signals) = $watched{$name} //= {};
    for my $pid (keys %$handles) {
        my $info = pack 'Q @' . INFO_BYTES, PIDFD_INFO_EXIT;
        ioctl($handles->{$pid}, PIDFD_GET_INFO, $info) or delete $handles->{$pid}, next;
        my ($known, $status) = unpack 'Q @60 l', $info;
        next unless $known & PIDFD_INFO_EXIT;
        delete $handles->{$pid};
        push @signals, $status & 127 if $status & 127;
    }
    my $room = MOST_WATCHED;
    $room -= keys %$_ for values %watched;
    for my $pid (grep { !$handles->{$_} } @processes) {
        last if $room-- <= 0;
        my $descriptor = syscall(PIDFD_OPEN, $pid + 0, 0);
        open($handles->{$pid}, '<&=', $descriptor) if $descriptor >= 0;
    }
    return @signals;
}

return { signaled => \&signaled };
