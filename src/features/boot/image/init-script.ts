/** The first process of a machine that boots from our image. */
import { MAC_ARGUMENT, URL_ARGUMENT } from '../service/contract.ts'

/** Label of the file system that keeps a machine's node. Other disks are never touched. */
const DISK_LABEL = 'putnext'

export const INIT_SCRIPT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin HOME=/root
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
mkdir -p /dev/pts /dev/shm /var/lib/putnext; mount -t devpts pts /dev/pts
exec </dev/console >/dev/console 2>&1
set -f
say() { echo "putnext: $*"; }

mac='' options=''
for word in $(cat /proc/cmdline); do
  value=\${word#*=}
  case $word in
    ${MAC_ARGUMENT}=*) mac=$(echo "$value" | tr A-F- a-f:) ;;
    ${URL_ARGUMENT}=*) options="$options --boot $value" ;;
    putnext.*=*) key=\${word%%=*}; options="$options --\${key#putnext.} $value" ;;
  esac
done

# The kernel stays silent on the network: the node has the card's hardware address.
echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6
ip link set lo up
modprobe -qa tun af_packet $(cat /etc/modules)

# The driver of a bus reveals further devices, so each call looks for new ones.
: >/run/devices
load_drivers() {
  find /sys/devices -name modalias | xargs cat 2>/dev/null | sort -u >/run/found
  new=$(sort /run/found /run/devices /run/devices | uniq -u)
  mv /run/found /run/devices
  [ -z "$new" ] || { modprobe -qa $new 2>/dev/null; load_drivers; }
}

# The card that booted, or else the first one with a cable.
find_card() {
  for card in $(ls /sys/class/net); do
    [ -e /sys/class/net/$card/device ] || continue
    [ -z "$mac" ] || [ "$(cat /sys/class/net/$card/address)" = "$mac" ] || continue
    ip link set $card up
    [ "$(cat /sys/class/net/$card/carrier)" = 1 ] && return
  done
  return 1
}

for try in 1 2 3; do
  load_drivers
  disk=$(findfs LABEL=${DISK_LABEL} 2>/dev/null) && break
  sleep 1
done
if [ -z "$disk" ]; then say 'no disk has the label "${DISK_LABEL}": the node is kept in memory'
elif mount -t ext4 "$disk" /var/lib/putnext; then say "the node is kept on $disk"
else say "$disk cannot be mounted as ext4: the node is kept in memory"
fi

waited=0
until find_card; do
  [ $((waited++ % 30)) = 5 ] && say "no network card \${mac:+$mac }has a link; if its driver is missing, add it with: putnext boot image --module NAME"
  sleep 1
  load_drivers
done
# The node's file names the card, whose number may differ at the next boot.
ip link set $card down; ip link set $card name lan0
until find_card; do sleep 0.2; done

while :; do
  putnext node boot --device $card --directory /var/lib/putnext $options
  say "the node ended with exit code $?, and starts again in 5 s"
  sync
  sleep 5
done
`
