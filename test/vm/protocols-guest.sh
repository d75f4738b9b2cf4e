#!/bin/sh
# Runs in the virtual machine of scripts/protocols-in-vm. The node is 10.72.ID.2 and fd72:ID::2 on the VLANs 10 and 20.
set -eu

echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
for id in 10 20 30; do
  ip link add link eth0 name "eth0.$id" type vlan id "$id"
  ip link set "eth0.$id" up
  ip address add "10.72.$id.1/24" dev "eth0.$id"
  ip address add "fd72:$id::1/64" dev "eth0.$id"
done
for _ in $(seq 30); do ping -c 1 -W 1 10.72.10.2 >/dev/null && break; done

head -c 1000000 /dev/urandom >/tmp/sent
for id in 10 20; do
  ping -c 1 -W 10 -s 1472 "10.72.$id.2"
  ping -c 1 -W 10 -s 1452 "fd72:$id::2"
  for address in "10.72.$id.2" "fd72:$id::2"; do
    # shellcheck disable=SC2094 # both only read the file
    timeout 60 nc "$address" 7 </tmp/sent | cmp - /tmp/sent
  done
  echo "ok: VLAN $id carries pings of the full MTU and TCP, over IPv4 and IPv6"
done

arping -c 1 -w 10 -I eth0.10 10.72.10.2
for wrong in eth0.20 eth0.30 eth0; do
  if arping -c 2 -w 2 -I "$wrong" -s 10.72.10.1 10.72.10.2; then exit 1; fi
done
echo 'ok: the address of VLAN 10 is not reached from another VLAN, or without a tag'

head -c 3001 /tmp/sent >/tmp/datagram
for peer in UDP4:10.72.10.2 'UDP6:[fd72:10::2]'; do
  # The socket option 10 of protocol 136 is UDPLITE_SEND_CSCOV.
  for coverage in 0 13; do
    # shellcheck disable=SC2094 # both only read the file
    socat -t 3 - "$peer:7,protocol=136,setsockopt-int=136:10:$coverage" </tmp/datagram | cmp - /tmp/datagram
  done
  socat -t 3 - "$peer:8,protocol=136" </tmp/datagram 2>&1 | grep -q 'Connection refused'
done
grep -q '^UdpLite: 2 ' /proc/net/snmp
echo 'ok: UDP-Lite echoes with full and partial checksums, and refuses a closed port, over IPv4 and IPv6'
