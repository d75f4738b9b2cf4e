# Runs in the virtual machine of test/interop/wireguard-kernel.test.ts. The kernel initiates with node 1, and node 3
# initiates with the kernel.
set -e
ip link set lo up
ip link set eth0 up
ip address add 10.73.1.2/24 dev eth0
ip link add wg0 type wireguard
wg setconf wg0 /wg0.conf
ip address add 10.9.0.2/24 dev wg0
ip address add fd09::2/64 dev wg0
ip link set wg0 up

reach() {
  for _ in $(seq 60); do ping -c 1 -W 1 "$1" >/dev/null 2>&1 && return; sleep 1; done
  return 1
}

head -c 2000000 /dev/urandom >/data
for address in 10.9.0.1 fd09::1 10.9.0.3 fd09::3; do
  reach $address
  nc $address 7 </data | cmp - /data
  echo "ok: echo from $address"
done

wg set wg0 listen-port 4500
reach 10.9.0.1
reach 10.9.0.3
echo 'ok: roaming'

# Sessions are renewed after two minutes, by the side that initiated them.
wg show wg0 latest-handshakes >/before
ping -c 130 10.9.0.1 >/dev/null &
ping -c 130 10.9.0.3 >/dev/null
wait
[ -z "$(wg show wg0 latest-handshakes | grep -F -f /before)" ]
echo 'ok: new sessions'
