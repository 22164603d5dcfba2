# The agent's command that measures how much memory and disk space a node uses.
#
#     size PID FOLDER PROCESS...  -> ok MEMORY DISK, both in bytes
#
# MEMORY is the private memory of the given processes. It excludes file-backed memory, which the kernel can reclaim.
# DISK is the space that the files in FOLDER occupy. FOLDER is encoded as in node.pl, and is resolved under the root
# directory of the process PID. A child process reads the files, so that the agent can serve other requests meanwhile.
package Size;
use strict;
use warnings;

sub size {
    my ($pid, $folder, @processes) = ($_[0], Node::decode($_[1]), @_[2 .. $#_]);
    my $memory = 0;
    $memory += 1024 * $_ for map { Node::content("/proc/$_/status") =~ /^(?:RssAnon|VmSwap):\s+(\d+)/mg } @processes;
    return Node::in_background($pid, sub { chdir $folder or die "$folder: $!\n"; "$memory " . space_of('.') });
}

sub space_of {
    my ($name) = @_;
    my $bytes = 512 * ((lstat $name)[12] || 0);
    return $bytes unless -d _ && opendir(my $all, $name);
    $bytes += space_of("$name/$_") for grep { !/^\.\.?$/ } readdir $all;
    return $bytes;
}

return { size => \&size };
