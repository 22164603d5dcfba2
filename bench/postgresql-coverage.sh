#!/usr/bin/env bash
# Measures how much of PostgreSQL's code for storage, concurrency, recovery and replication a command executes.
#
#   export PG_COVERAGE=DIRECTORY             holds the build and its counters; the user postgres must be able to reach it
#   bench/postgresql-coverage.sh build       builds PostgreSQL 17 from Debian's source package, with counters
#   bench/postgresql-coverage.sh reset       sets the counters to zero; no server may be running
#   bench/postgresql-coverage.sh run CMD…    runs a command with that build first on the PATH; the counts add up
#   bench/postgresql-coverage.sh report      prints the lines and functions that were executed, by directory
#   bench/postgresql-coverage.sh unreached   prints the functions that were never called, longest first
#
# For example: bench/postgresql-coverage.sh run npx labrys test postgresql --nemesis swarm --seed 1
# It needs a Debian host, root privileges, and the packages postgresql, clang, libclang-rt-dev, llvm, bison, flex, bzip2
# and make.
set -euo pipefail

case ${1:-} in
  build | reset | run | report | unreached) ;;
  *) sed -n '2,/^set /s/^# \?//p' "$0" >&2 && exit 2 ;;
esac
state=$(realpath -m "${PG_COVERAGE:?must name a directory}")
source=$state/source counters=$state/counters

# The code that counts, under src/backend. Figures are comparable only while this list stays the same.
measured=(access/{heap,nbtree,gin,gist,hash,brin,spgist,transam} storage/{lmgr,ipc,buffer} replication utils/time
  executor/{nodeModifyTable,nodeLockRows,execIndexing,nodeBitmapHeapscan,nodeIndexonlyscan,execPartition}.c
  commands/{vacuum,cluster,indexcmds,trigger}.c)

# Downloads the source package from the mirror that this host uses, without changing the host's package lists.
download() {
  mkdir -p "$state/apt/lists/partial" "$source"
  cd "$state/apt"
  archive=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep -m1 '/debian/$')
  echo "deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive trixie main" > source.list
  options=(-qq -o APT::Sandbox::User=root -o Acquire::Check-Valid-Until=false -o Dir::Cache="$PWD"
    -o Dir::Etc::SourceList="$PWD/source.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists")
  apt-get "${options[@]}" update
  apt-get "${options[@]}" source --download-only postgresql-17
  tar -xf postgresql-17_*.orig.tar.* -C "$source" --strip-components=1
}

build() {
  [ -e "$source/configure" ] || download
  cd "$source"
  [ -e config.status ] || ./configure -q --prefix="$state/install" --without-{icu,readline,zlib} CC=clang CFLAGS=-O1
  # %c maps the counters to a file, so that they survive SIGKILL, and %m makes all processes share that file. Updates
  # must be atomic, because most counts are differences of counters, so a lost update would make a branch look taken.
  # Only the measured directories get counters, which keeps the server fast.
  directories=("${measured[@]%/*.c}")
  cat > src/Makefile.custom << MAKE
ifneq (\$(filter src/backend $(printf 'src/backend/%s%% ' "${directories[@]}"),\$(subdir)),)
CFLAGS += -fprofile-instr-generate=$counters/pg-%c%m.profraw -fprofile-update=atomic -fcoverage-mapping
CFLAGS += -mllvm -runtime-counter-relocation -Wno-unused-command-line-argument
endif
MAKE
  make -s -C src/backend generated-headers
  for part in src/{backend,include,timezone,interfaces/libpq,pl/plpgsql} contrib/amcheck \
    src/backend/{snowball,replication/{libpqwalreceiver,pgoutput},utils/mb/conversion_procs} \
    src/bin/{initdb,pg_basebackup}; do
    make -s -j"$(nproc)" -C "$part" install
  done
  reset
}

reset() { rm -rf "$counters" && install -d -m 1777 "$counters"; }

run() { PATH=$state/install/bin:$PATH "$@"; }

# Prints the counts for the measured code, in lcov's format.
counts() {
  llvm-profdata merge -sparse -o "$state/merged.profdata" "$counters"/*.profraw
  cd -P "$source/src/backend"
  mapfile -t files < <(find "${measured[@]/#/$PWD/}" -name '*.c' ! -name '*_gram.c' ! -name '*_scanner.c')
  llvm-cov export -format=lcov -instr-profile="$state/merged.profdata" postgres \
    -object=replication/{pgoutput/pgoutput,libpqwalreceiver/libpqwalreceiver}.so "${files[@]}" | sed "s|^SF:$PWD/|SF:|"
}

report() {
  counts | awk -F: '
    $1 == "SF" { part = $2; sub("/[^/]*$", "", part); parts[part] }
    $1 ~ /^(LH|LF|FNH|FNF)$/ { n[part, $1] += $2; n["total", $1] += $2 }
    function share(hit, all) { return sprintf("%6d of %6d %5.1f %%", hit, all, 100 * hit / all) }
    END {
      parts["total"]
      for (p in parts)
        printf "%-29s lines %s   functions %s\n", p, share(n[p, "LH"], n[p, "LF"]), share(n[p, "FNH"], n[p, "FNF"])
    }' | sed 's/^total/~&/' | LC_ALL=C sort | tr -d '~'
}

unreached() {
  counts | awk -F'[:,]' '
    $1 == "SF" { file = $2; current = ""; delete starts; delete called }
    $1 == "FN" { starts[$2] = $NF }
    $1 == "FNDA" && $2 > 0 { called[$NF] }
    $1 == "DA" { if ($2 in starts) current = starts[$2]; if (!(current in called)) lines[file " " current]++ }
    END { for (name in lines) print lines[name], name }' | sort -rn
}

"$@"
