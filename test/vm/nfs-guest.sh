#!/bin/sh
# Runs in the virtual machine of scripts/nfs-in-vm: ordinary programs on an export that the kernel's client has mounted.
failed=0
step() {
  name=$1
  shift
  if ("$@") >/tmp/step 2>&1 && [ ! -s /tmp/step ]; then echo "ok: $name"; else echo "FAILED: $name"; head -n 20 /tmp/step; failed=1; fi
}
listing() { (cd "$1" && find . -exec stat -c '%n %F %a %u:%g %Y %N' {} + | sort && find . -type f -exec stat -c '%n %s %h' {} + -exec md5sum {} + | sort); }
same() { listing "$1" >/tmp/one && listing "$2" >/tmp/two && diff /tmp/one /tmp/two; }
await() { for _ in $(seq 300); do "$@" && return; sleep 0.2; done; echo "still not: $*"; return 1; }

mkdir -p /usr/share/git-core/templates /run/rpcbind /var/lib/nfs/sm /var/lib/nfs/sm.bak /mnt /tmp/tree/sub/deep
chmod 1777 /tmp
ln -s /run /var/run
printf '%s\n' root:x:0:0::/tmp:/bin/sh _rpc:x:0:0::/tmp:/bin/sh user:x:1000:1000::/tmp:/bin/sh >/etc/passwd
printf '%s\n' root:x:0: user:x:1000: >/etc/group
hostname guest
# The clock starts up to a second behind that of the server, and make warns of files from the future.
date -s "@$(($(date +%s) + 3))" >/dev/null
export HOME=/tmp

for i in $(seq 40); do seq "$i" 500 >"/tmp/tree/sub/file$i"; done
head -c 3000000 /dev/urandom >/tmp/tree/large
printf '%s\n' 'all: sum' 'tool: ; cp /bin/busybox md5sum && touch tool' 'sum: tool large ; ./md5sum large >sum' >/tmp/tree/Makefile
git init -q -b main /tmp/repository && cp -r /tmp/tree/. /tmp/repository
git -C /tmp/repository add . && git -C /tmp/repository -c user.name=a -c user.email=a@example.org commit -qm first
(cd /tmp/tree && ln -s sub/file1 link && ln large hard && mkfifo pipe && chown -h 1000:1001 link sub/file2 &&
  chmod 444 sub/file3 && chmod 4755 sub/file4 && chmod 2775 sub/deep && find . -exec touch -h -d '2001-02-03 04:05:06' {} +)

mounting() {
  rpcbind && rpc.statd --no-notify && mount -t nfs -o vers=3,proto=tcp,addr=10.71.1.2,actimeo=1 10.71.1.2:/data /mnt &&
    grep -q 'local_lock=none' /proc/mounts
}
cloning() {
  chown -R user /tmp/repository &&
    su user -c 'PATH=/usr/bin:/bin; git clone -q --no-hardlinks /tmp/repository /mnt/clone && cd /mnt/clone &&
      git gc -q && git fsck --full && git status --short' && [ "$(stat -c %u /mnt/clone/large)" = 1000 ]
}
making() { cd /mnt/clone && su user -c '/usr/bin/make -s' && make -q sum && grep -q "$(md5sum </tmp/tree/large | cut -c1-32)" sum; }
syncing() { rsync -aH /tmp/tree/ /mnt/synced && same /tmp/tree /mnt/synced && rsync -aHi /tmp/tree/ /mnt/synced; }
unpacking() { mkdir /mnt/unpacked && /usr/bin/tar -C /tmp/tree -c . | /usr/bin/tar -C /mnt/unpacked -x && same /tmp/tree /mnt/unpacked; }
counting() {
  sqlite3 /mnt/db 'create table t(n); insert into t values(0)' || return
  for _ in 1 2 3; do yes 'begin immediate; update t set n = n + 1; commit;' | head -n 15 | sqlite3 -cmd '.timeout 100000' /mnt/db & done
  wait
  [ "$(sqlite3 /mnt/db 'select n from t; pragma integrity_check' | tr '\n' ' ')" = '45 ok ' ]
}
# The client repeats a request that waits only after 30 s, so an earlier end shows that the server called back.
waiting() {
  /usr/bin/flock /mnt/lock sh -c 'touch /tmp/held; sleep 2' &
  await test -e /tmp/held && ! /usr/bin/flock -n /mnt/lock true && /usr/bin/flock -w 20 /mnt/lock true
}
# The client caches the parts of a listing, also those that it got while the directory changed.
relisting() {
  # shellcheck disable=SC2046 # one word for each number
  mkdir /mnt/many && cd /mnt/many && printf '%0200d\n' $(seq 800) | xargs touch || return
  for round in 1 2 3; do
    seq 60 | sed "s/^/$round-/" | xargs touch &
    until [ -e "$round-60" ]; do find . >/dev/null; done
    wait
    count=$(find . -type f | sort -u | wc -l)
    [ "$count" = $((800 + 60 * round)) ] || echo "round $round lists $count names"
  done
}
# The machine outside kills the server, starts it again, and looks for the lock in its own kernel.
restarting() { /usr/bin/flock /mnt/kept sh -c 'touch /mnt/restart; for i in $(seq 300); do [ -s /mnt/verdict ] && break; sleep 0.3; done' && grep -qx reclaimed /mnt/verdict; }

step 'mount, with locks' mounting
step 'git clone' cloning
step 'make' making
step 'rsync -a' syncing
step 'tar x' unpacking
step 'SQLite, three writers' counting
step 'flock waits for another holder' waiting
step 'a listing after a change is current' relisting
step 'a lock outlives a crash of the server' restarting
step 'rm -r' rm -r /mnt/clone /mnt/synced /mnt/unpacked /mnt/many
exit $failed
