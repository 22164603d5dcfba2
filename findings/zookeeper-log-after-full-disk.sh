#!/usr/bin/env bash
# After its disk was full for a moment, ZooKeeper 3.9.6 acknowledges writes that it loses at the next restart. A write to the
# transaction log stores only the first part of a record. The server rejoins the ensemble, and appends to the same file behind
# that fragment. When it starts again, it takes the fragment for the end of the file. Here the logs of all three servers are on
# one small tmpfs, which the script must be root to mount. The first round, in which the disk is never full, loses nothing.
set -euo pipefail
folder=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2> /dev/null || true; wait; umount -q "$folder/disk" || true; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels openjdk=17.0.18 > /dev/null || exit 2
# Download version 3.9.6 from Debian sid, through the same mirror as this machine.
mkdir -p lists/partial
mirror=$(apt-get indextargets --format '$(REPO_URI)' | grep -v security | sed -n 1p)
echo "deb ${mirror:?} sid main" > sid.list
options=(-qq -o APT::Sandbox::User=root -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
  -o Dir::Etc::SourceList="$folder/sid.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$folder/lists")
apt-get "${options[@]}" update || exit 2
apt-get "${options[@]}" download 'libzookeeper-java=3.9.6-*' libslf4j-java libdropwizard-metrics-java libsnappy-java \
  libnetty-java libcommons-io-java || exit 2
for package in ./*.deb; do dpkg -x "$package" .; done
jars=$(printf '%s:' usr/share/java/{zookeeper-jute,slf4j-{api,simple},metrics-core,snappy-java,commons-io,netty-*,zookeeper}.jar)
java=(timeout 300 packages/bin/java -XX:-UsePerfData -XX:TieredStopAtLevel=1 -cp "$jars")
mkdir disk
mount -t tmpfs -o size=8m tmpfs disk || exit 2
for id in 1 2 3; do
  mkdir $id
  echo $id > $id/myid
  printf '%s\n' "dataDir=$folder/$id" "dataLogDir=$folder/disk/$id" clientPort=2197$id clientPortAddress=127.0.0.1 \
    admin.enableServer=false tickTime=500 initLimit=20 syncLimit=10 > $id.cfg
  for peer in 1 2 3; do echo "server.$peer=127.0.0.1:2198$peer:2199$peer"; done >> $id.cfg
done
await_servers() {
  SECONDS=0
  for port in 2197{1,2,3}; do
    until (exec 3<> /dev/tcp/127.0.0.1/$port && printf srvr >&3 && grep -q Mode: <&3) 2> /dev/null; do
      sleep 1 && ((SECONDS < 60)) || { tail ./?.log >&2 && exit 2; }
    done
  done
}
start() {
  pids=()
  for id in 1 2 3; do
    "${java[@]}" org.apache.zookeeper.server.quorum.QuorumPeerMain $id.cfg >> $id.log 2>&1 &
    pids+=($!)
  done
  await_servers
}

cat > Test.java << 'JAVA'
import java.nio.file.*;
import org.apache.zookeeper.*;

public class Test {
  public static void main(String[] args) throws Exception {
    var client = new ZooKeeper("127.0.0.1:21971", 10000, event -> {});
    switch (args[0]) {
      case "fill" -> {
        client.exists("/", false);
        new ProcessBuilder("cp", "--sparse=never", "/dev/zero", "disk/filler").start().waitFor();
        try {
          client.setData("/", new byte[5000], -1);
        } catch (KeeperException.ConnectionLossException expected) {}
        Files.delete(Path.of("disk/filler"));
      }
      case "write" -> {
        for (int i = 0; i < 100; i++) client.create("/" + args[1] + i, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
      }
      case "count" -> System.out.println(client.getChildren("/", false).stream().filter(name -> name.startsWith(args[1])).count());
    }
    System.exit(0);
  }
}
JAVA
client() { "${java[@]}" -Dorg.slf4j.simpleLogger.defaultLogLevel=error Test.java "$@"; }
write_and_restart() {
  client write "$1"
  echo "$1, before the restart: $(client count "$1") znodes" | tee -a output
  kill "${pids[@]}"
  wait
  start
  echo "$1, after the restart: $(client count "$1") znodes" | tee -a output
}
start
write_and_restart never-full
client fill
sleep 3
await_servers
write_and_restart once-full
grep -o 'No space left on device\|Last transaction was partial' ./?.log | sort -u
diff output - << 'EXPECTED'
never-full, before the restart: 100 znodes
never-full, after the restart: 100 znodes
once-full, before the restart: 100 znodes
once-full, after the restart: 0 znodes
EXPECTED
