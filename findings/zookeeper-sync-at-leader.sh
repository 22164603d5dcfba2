#!/usr/bin/env bash
# In a healthy ensemble of ZooKeeper 3.9.6, a read that follows `sync` at the leader can miss a write that a follower has
# already acknowledged. No fault and no election are needed, whereas the manual warns only of a leader that has been
# replaced. The same read at the other follower saw the write every time. This is a race, which the script tries for up to two
# minutes. We saw it on a busy machine.
set -euo pipefail
folder=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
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
for id in 1 2 3; do
  mkdir $id
  echo $id > $id/myid
  printf '%s\n' "dataDir=$folder/$id" clientPort=2194$id clientPortAddress=127.0.0.1 admin.enableServer=false \
    tickTime=2000 initLimit=20 syncLimit=20 > $id.cfg
  for peer in 1 2 3; do echo "server.$peer=127.0.0.1:2195$peer:2196$peer"; done >> $id.cfg
  "${java[@]}" org.apache.zookeeper.server.quorum.QuorumPeerMain $id.cfg > $id.log 2>&1 &
  pids+=($!)
done
ports_of() {
  for port in 2194{1,2,3}; do
    if (exec 3<> /dev/tcp/127.0.0.1/$port && printf srvr >&3 && grep -q "Mode: $1" <&3) 2> /dev/null; then echo $port; fi
  done
}
SECONDS=0
until ports=($(ports_of leader) $(ports_of follower)) && ((${#ports[@]} == 3)); do
  sleep 1 && ((SECONDS < 60)) || { tail ./?.log >&2 && exit 2; }
done

cat > Test.java << 'JAVA'
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.zookeeper.*;

public class Test {
  static ZooKeeper connect(String port) throws Exception {
    return new ZooKeeper("127.0.0.1:" + port, 60000, event -> {});
  }

  public static void main(String[] ports) throws Exception {
    var stale = new AtomicIntegerArray(2);
    var epoch = new AtomicLong();
    long end = System.currentTimeMillis() + 120000;
    Callable<Void> client = () -> {
      ZooKeeper[] readers = {connect(ports[0]), connect(ports[1])};
      var writer = connect(ports[2]);
      var path = writer.create("/key", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL);
      for (int round = 0; stale.get(0) < 3 && System.currentTimeMillis() < end; round++) {
        var reader = readers[round % 2];
        var written = writer.setData(path, null, -1);
        epoch.accumulateAndGet(written.getMzxid() >> 32, Math::max);
        var synced = new CompletableFuture<Integer>();
        reader.sync(path, (code, name, context) -> synced.complete(code), null);
        if (synced.get() != 0) throw new Exception("sync has failed");
        var read = reader.exists(path, false);
        if (read == null || read.getVersion() < written.getVersion()) stale.incrementAndGet(round % 2);
      }
      return null;
    };
    for (var one : Executors.newCachedThreadPool().invokeAll(java.util.Collections.nCopies(8, client))) one.get();
    System.out.println("stale reads at the leader: " + (stale.get(0) > 0 ? "some" : "none"));
    System.out.println("stale reads at the other follower: " + (stale.get(1) > 0 ? "some" : "none"));
    System.out.println("epoch: " + epoch);
    System.exit(0);
  }
}
JAVA
"${java[@]}" Test.java "${ports[@]}" | tee output
diff output - << 'EXPECTED'
stale reads at the leader: some
stale reads at the other follower: none
epoch: 1
EXPECTED
