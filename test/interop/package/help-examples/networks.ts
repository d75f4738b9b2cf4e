/** The scenes of labs, nodes and their traffic. */

import { confText, peerSection } from '../../../support/driver/wireguard.ts'
import { background, begins, config, example, inprocLab, node, type Scene, shell, stays } from './steps.ts'

const SERVER = `import { createServer } from 'node:http'
createServer((request, response) => response.end('hello')).listen(8000, () => console.log('listening'))`

/** The servers of the machine at the other end of a node's link. */
const SERVERS = `import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
const answer = (request, response) => request.resume().on('end', () => response.end('hello'))
const keys = { key: readFileSync('shop.example.key'), cert: readFileSync('shop.example.crt') }
const udp = createSocket('udp4', (bytes, from) => udp.send(bytes, from.port, from.address))
const servers = [
  http.createServer(answer).listen(80),
  https.createServer(keys, answer).listen(443),
  net.createServer(socket => socket.on('error', () => {}).resume().end('SSH-2.0-test\\r\\n')).listen(22),
  net.createServer(socket => socket.on('error', () => {}).resume()).listen(9000),
  udp.bind(7),
]
await Promise.all(servers.map(server => once(server, 'listening')))
console.log('listening')`

const START_SERVERS = [
  shell('putnext ca init; putnext ca issue host shop.example'),
  background('node servers.mjs', /listening/),
]
const TRUSTING = { before: 'CURL_CA_BUNDLE=root.crt' }
const PINGS = /time=/

const pair: Scene = {
  name: 'a lab in namespaces',
  files: {
    'bin/tcpdump': 'ip link show "$2"',
    'bin/tshark': 'head -c 4 > tshark.read; exec cat > /dev/null',
  },
  steps: [
    'lab up docs/examples/labs/pair.yaml',
    'lab status',
    'lab status pair --json',
    'lab ping pair',
    'lab exec n1 -- ping -c 3 n2',
    example('lab exec n1', { before: 'echo hostname |' }),
    'lab exec pair/host -- tcpdump -ni eth0',
    begins('lab logs n1 -f', /started/),
    begins('ping pair/n1 fd77:2::2 -c 100 -i 10ms', PINGS),
    'connections pair/n1',
    'node status',
    begins('node inspect n2 --port 9230', /9230/),
    begins('view pair', /http:/),
    begins('lab record pair -o pair.jsonl --seconds 60', /ecording/),
    'plumb n1 push eth0 impair delay=10ms loss=1%',
    'plumb n1 set eth0 impair loss=0%',
    'plumb n1 set tcp',
    background('putnext lab exec n2 -- ping -q -i 0.05 n1', /PING/),
    begins('capture n1', /link eth0/),
    begins('capture n1 --text | grep RST', /apturing/),
    'capture n1 -w n1.pcapng --count 100',
    begins('capture n1 -w pings.pcapng --filter icmp', /apturing/),
    begins('capture n1 --at eth0/impair -w - | tshark -r -', 'test -s tshark.read'),
    begins('copies n1', /\d/),
    'copies n1 --count 1',
    shell('putnext module new hop'),
    'plumb n1 push eth0 ./hop/hop.mjs',
    begins('plumb n1 reload ./hop/hop.mjs --watch', /atching/),
    'inject n1 n1.pcapng',
    'inject n1 n1.pcapng --at eth0/hop --count 10000 --rate 5000',
    'plumb n1 pop',
    'lab fault down n1--n2',
    'lab fault impair n1--n2 --delay 20ms --loss 1%',
    'lab fault impair n1--n2 --keep --from n1 --rate 2mbit',
    'lab fault partition n1 n2,host',
    'lab fault restart n1',
    'lab fault reset',
    'lab down pair',
    'lab prune',
    shell('ip link add veth0 type veth peer name veth1; ip link set veth0 up'),
    begins('capture --kernel veth0 -w kernel.pcapng', /apturing/),
    begins('lab up --mode inproc docs/examples/labs/pair.yaml', /is up/),
  ],
}

const routes: Scene = {
  name: 'routes and filters',
  files: {
    'nftables.conf':
      'table inet filter {\n  chain input {\n    type filter hook input priority 0; policy accept;\n    tcp dport 23 drop\n  }\n}\n',
    'bin/npm': 'exec node -e "net.connect(7, \'10.77.1.2\', process.exit)"',
    'www/index.html': 'hello',
  },
  steps: [
    shell(`sed 's/^name: pair/name: lab/; s/^  n2:/&\\n    ipc: true/' $EXAMPLES/labs/pair.yaml > lab.yaml`),
    inprocLab('lab.yaml'),
    'route lab/n1',
    'route lab/n1 get 10.77.2.2',
    'route lab/n1 add 10.9.0.0/16 --via n2',
    'route lab/n1 add 10.8.0.0/16 --type blackhole',
    'route lab/n1 remove 10.9.0.0/16',
    'filter lab/n1 add tcp dport 80 reject',
    'filter lab/n1 list --handles',
    begins('filter lab/n1 trace tcp dport 80', /racing/),
    'filter lab/n1 delete 2',
    example('filter lab/n1 load /etc/nftables.conf', { values: { '/etc/': './' } }),
    'run lab/n2 -- npm test',
    shell('putnext lab up $EXAMPLES/labs/inetd.yaml'),
    'node status inetd/n1 --events',
    'plumb inetd/n1',
    begins('node inspect inetd/n1', /9229/),
    begins('serve inetd/n1 ~/www --port 8080 --json', /8080/),
  ],
}

const traffic: Scene = {
  name: 'a node on a TUN device',
  files: {
    'servers.mjs': SERVERS,
    'app.js': SERVER,
    'bin/git': 'exec curl -sS http://10.77.1.1/',
  },
  steps: [
    shell('cp $EXAMPLES/nodes/n1.yaml .'),
    'node run n1.yaml --dry-run',
    begins('node run n1.yaml --json 2>events.jsonl', 'grep -q started events.jsonl'),
    stays('node run docs/examples/nodes/n1.yaml', /^ready/m),
    ...START_SERVERS,
    begins('ping n1 10.77.1.1', PINGS),
    'nc n1 10.77.1.1 22',
    begins(
      'nc -l n1 9000 > file',
      'echo hello > /dev/tcp/10.77.1.2/9000; until test -s file; do sleep 0.1; done',
    ),
    'nc n1 10.77.1.1 9000 < file',
    'nc -z n1 10.77.1.1 20-25',
    begins('nc -u n1 10.77.1.1 7', /hello/, { before: 'echo hello |' }),
    'curl n1 http://10.77.1.1/',
    'curl n1 http://10.77.1.1/big.iso -o big.iso',
    'curl n1 -d a=1 -d b=2 http://10.77.1.1/form',
    'curl n1 -k https://10.77.1.1/ --json',
    begins('serve n1 .', /http:/),
    begins('run n1 -- node app.js', /listening/),
    'socks n1 -- curl http://10.77.1.1/',
    'socks n1 -- git clone ssh://git@10.77.1.1/work.git',
    begins('socks n1', /1080/),
    // Without a rate, each measurement would keep a core busy. A server that was left in a test refuses the next one.
    shell('putnext plumb n1 push tun0 impair rate=1mbit'),
    begins('iperf n1 -s', /5201/),
    background('iperf3 -s --forceflush', /listening/),
    'iperf n1 -c 10.77.1.1 --json',
    'iperf n1 -c 10.77.1.1',
    begins('iperf n1 -c 10.77.1.1 -R -P 4 -t 30s', /bit/),
    'node stop n1',
  ],
}

const programs: Scene = {
  name: 'programs under exec',
  files: {
    'servers.mjs': SERVERS,
    hosts: '127.0.0.1 localhost\n203.0.113.254 shop.example\n10.9.0.2 db.internal\n',
    'bin/npm': 'exec curl -sS http://shop.example/',
    'bin/psql': 'exec bash -c "echo > /dev/tcp/$2/5432"',
    'wg0.conf': confText(1, peerSection(2, 'Endpoint = 127.0.0.1:51822')),
    'db.conf': confText(2, 'ListenPort = 51822', peerSection(1)),
    'db.yaml': config('db', {
      links: [{ name: 'wg0', driver: 'wireguard', file: 'db.conf' }],
      services: { echo: { tcp: 5432 } },
      from: 'anyone',
    }),
  },
  steps: [
    shell('mount --bind hosts /etc/hosts'),
    ...START_SERVERS,
    example('exec --impair delay=150ms -- curl https://shop.example', TRUSTING),
    'exec --list -- npm install',
    'exec --allow ./putnext-allow.txt -- npm install',
    node('db.yaml'),
    stays('node run wg0.conf', /^ready/m),
    'exec --node wg0 -- psql -h db.internal',
    'wg show',
    'wg show wg0 latest-handshakes',
    'wg genkey > private.key',
    'wg pubkey < private.key',
    'wg genpsk',
  ],
}

const CALC = `typedef int two[2];
program CALC_PROG { version CALC_V1 { int ADD(two) = 1; } = 1; } = 0x20000101;
`
const CALC_SERVER = `import { attach } from 'putnext/ipc'
import { programPortPath } from 'putnext/node'
import { RpcbindClient, RpcRegistration, RpcServer } from 'putnext/rpc'
import { calcV1Service } from './build/calc-types.ts'
const stack = await attach(programPortPath('server'))
const server = new RpcServer(stack)
server.add(calcV1Service({ add: ([left, right]) => left + right }))
const places = await server.listen({ port: 7100 })
await RpcRegistration.start(stack.runtime, new RpcbindClient(stack, { address: '127.0.0.1' }), server, places)
console.log('listening')`

const rpc: Scene = {
  name: 'RPC',
  files: {
    'calc.x': CALC,
    'calc.mjs': CALC_SERVER,
    'nis.x': 'struct nis_object { int id; };\n',
    'nis_callback.x': 'typedef nis_object *obj_p;\n',
    'rpc.yaml': config('rpc', {
      ethernet: true,
      nodes: {
        n1: { addresses: ['10.77.1.2/24'] },
        server: {
          addresses: ['10.77.1.1/24'],
          ipc: true,
          ports: ['0.0.0.0:111:111'],
          services: { rpcbind: true, nfs: { exports: { data: { directory: 'build' } } } },
        },
      },
      links: [{ segment: 'lan', members: ['n1', 'server'] }],
    }),
  },
  steps: [
    shell('cp $EXAMPLES/rpc/nfs3.x .; ip address add 10.77.1.1/32 dev lo'),
    'rpcgen nfs3.x -o src/nfs',
    'rpcgen calc.x -o build --wireshark',
    'rpcgen nis_callback.x --with nis.x',
    inprocLab('rpc.yaml'),
    background('node calc.mjs', /listening/),
    'rpc info 10.77.1.1 --node n1',
    'rpc info 127.0.0.1 -k -s',
    begins('rpc ping 10.77.1.1 nfs 3 --node n1', PINGS),
    'rpc ping 10.77.1.1 rpcbind --node n1 -t udp -c 1',
    "rpc call 10.77.1.1 CALC_PROG ADD '[1,2]' -I calc.x --node n1",
    'rpc call 10.77.1.1 100000:4 6 -k',
  ],
}

export const NETWORK_SCENES: readonly Scene[] = [pair, routes, traffic, programs, rpc]
