# Prepares a Linux guest for QEMU. The script that sources this has a function `fail` and a folder $work.
# shellcheck shell=bash disable=SC2154

# find_kernel ROOT: sets $root, $kernel and $release.
find_kernel() {
  root=$1
  kernel=$(find "$root/boot" -name 'vmlinuz-*' 2>/dev/null | sort -V | tail -n 1 | grep .) || fail "no kernel in $root/boot; see --help"
  release=${kernel##*/vmlinuz-}
}

# pack_initrd PROGRAMS MODULES <STEPS: packs $work/guest, busybox, the programs with their libraries, and the kernel's
# modules into $work/initrd. The guest runs the steps and powers off.
pack_initrd() {
  local guest=$work/guest program file
  mkdir -p "$guest"/{bin,dev,proc,sys,tmp}
  cp /bin/busybox "$guest/bin"
  for program in $1; do
    file=$(PATH=/usr/bin:/usr/sbin command -v "$program") || fail "$program is missing; --help lists the packages"
    # shellcheck disable=SC2046 # one word for each library
    cp -Lu --parents "$file" $(ldd "$file" | grep -o '/[^ ]*') "$guest"
  done
  [ -e "$root/lib/modules/$release/modules.dep" ] || depmod -b "$root" "$release"
  {
    echo '#!/bin/busybox sh'
    echo '/bin/busybox --install -s /bin; mount -t proc proc /proc; mount -t devtmpfs dev /dev'
    # shellcheck disable=SC2086 # one word for each module
    modprobe -a -d "$root" -S "$release" --show-depends $2 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
      while read -r file; do cp "$file" "$guest" && echo "insmod /${file##*/}"; done
    cat
    echo 'poweroff -f'
  } >"$guest/init"
  chmod +x "$guest/init"
  (cd "$guest" && find . | cpio --quiet --create --format newc) >"$work/initrd"
}
