/** `putnext exec --node`: Linux's programs reach a lab and a WireGuard network, and not the host's. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ControlClient } from '../../src/node/control/client.ts'
import { attach } from '../../src/stack/ipc/index.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { endChild } from '../../src/tools/bench/harness/processes.ts'
import { confText, peerSection } from '../support/driver/wireguard.ts'
import { describeOutside, PUTNEXT, SERVER } from '../support/gateway/outside.ts'
import { RUN_SEED } from '../support/seed.ts'
import { until } from '../support/until.ts'

const FILES = {
  'office.conf': confText(1, 'ListenPort = 51820', peerSection(2)),
  'wg0.conf': confText(
    2,
    'DNS = 10.9.0.1',
    peerSection(1, 'AllowedIPs = 10.0.0.0/8', 'Endpoint = 127.0.0.1:51820'),
  ),
  'lab.yaml': `version: 1
name: via
nodes:
  desk: { ipc: true }
  db: { wireguard: office.conf, services: { echo: true, dns: { domain: internal } } }
links: [desk -- db]
`,
  'connect.mjs': `export const connect = ({ port }) => ([7, 8080].includes(port) ? 'pass' : port === 70 ? { redirect: 'db:7' } : 'refuse')`,
  // Each argument is PROTOCOL,HOST,PORT, and gives one word.
  'probe.py': `import errno, os, random, socket, sys, threading
noise = random.Random(${RUN_SEED}).randbytes
def probe(kind, host, port):
    family, type, _, _, to = socket.getaddrinfo(host, port, socket.AF_INET6 if ':' in host else socket.AF_INET, socket.SOCK_STREAM if kind == 'tcp' else socket.SOCK_DGRAM)[0]
    with socket.socket(family, type) as s:
        s.connect(to)
        if kind == 'udp': return all(s.send(data) == len(data) and s.recv(9000) == data for data in (noise(3000), b''))
        data = noise(500000)
        threading.Thread(target=lambda: (s.sendall(data), s.shutdown(socket.SHUT_WR))).start()
        return s.makefile('rb').read() == data
for each in sys.argv[1:]:
    try: print('echoed' if probe(*each.split(',')) else 'wrong')
    except socket.gaierror: print('unknown')
    except OSError as error: print(errno.errorcode[error.errno])
`,
}

describeOutside('exec --node', ['python3', 'ping', 'curl', 'dig'], outside => {
  const children: ChildProcess[] = []
  const onHost = createServer((_, response) => response.end('host\n'))

  async function start(...args: string[]): Promise<void> {
    const [program, ...rest] = outside.asUser(...PUTNEXT, ...args)
    const child = spawn(program, rest, { cwd: outside.folder })
    children.push(child)
    let log = ''
    for (const output of [child.stdout, child.stderr]) output.on('data', text => (log += text))
    await until(() => /ready|is up/.test(log) || child.exitCode !== null)
    expect(child.exitCode, log).toBeNull()
  }

  /** Runs the probes and then a script. @returns the script's output */
  async function check(options: string[], probes: Record<string, string>, script = ''): Promise<string> {
    const asked = Object.keys(probes)
    const { stdout, stderr } = await outside.putnext(
      'exec',
      ...options,
      '--',
      'sh',
      '-c',
      `python3 probe.py ${asked.join(' ')}; ${script}`,
    )
    const lines = stdout.split('\n')
    expect(Object.fromEntries(asked.map(probe => [probe, lines.shift()])), stderr).toEqual(probes)
    expect(outside.dns.asked).toEqual([])
    return lines.join('\n') + stderr
  }

  beforeAll(async () => {
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(outside.folder, name), text)
    await once(onHost.listen(8080), 'listening')
    await Promise.all([start('lab', 'up', '--mode', 'inproc', 'lab.yaml'), start('node', 'run', 'wg0.conf')])
  })

  afterAll(async () => {
    onHost.close()
    await Promise.all(children.map(child => endChild(child)))
  })

  it("keeps rules, the deciding function and the host's named ports with a lab's node", async () => {
    const rules = ['db', '10.0.0.0/8:7-70', 'localhost:8080'].flatMap(rule => ['--allow', rule])
    const probes = {
      'tcp,db,7': 'echoed',
      'tcp,db,70': 'echoed',
      'tcp,db,53': 'ECONNREFUSED',
      'udp,db,7': 'ECONNREFUSED',
      'tcp,desk,7': 'unknown',
    }
    const options = ['--node', 'via/desk', '--connect', 'connect.mjs', ...rules]
    expect(await check(options, probes, 'curl -s host.putnext.internal:8080')).toMatch(/^host\n/)
  })

  it('refuses by --allow alone what the WireGuard peer would serve', async () => {
    await check(['--node', 'wg0', '--allow', 'db.internal:7', '--allow', '10.0.0.0/8:7'], {
      'tcp,db.internal,7': 'echoed',
      'udp,db.internal,7': 'ECONNREFUSED',
      'tcp,fd09::1,7': 'ECONNREFUSED',
      'tcp,desk.internal,7': 'unknown',
    })
  })

  it('fails if a server ends while the run waits for it to read', async () => {
    const control = new ControlClient(join(outside.folder, 'putnext/wg0.sock'))
    const client = await attach(await control.programs(join(outside.folder, 'putnext/wg0.ipc')))
    onTestFinished(() => client.close())
    const server = netOn(client).createServer().listen(7000)
    await once(server, 'listening')
    // With SO_SNDBUFFORCE, which needs root, the program's kernel takes more than all buffers behind it.
    const upload = `import socket
end = socket.create_connection(('10.9.0.2', 7000))
end.setsockopt(socket.SOL_SOCKET, 32, 2 ** 26)
end.sendall(bytes(2 ** 25))`
    const env = { ...process.env, PUTNEXT_STATE_DIR: join(outside.folder, 'putnext') }
    const words = [...PUTNEXT.slice(1), 'exec', '--node', 'wg0', '--', 'python3', '-c', upload]
    const child = spawn(process.execPath, words, { env })
    children.push(child)
    let log = ''
    child.stderr.on('data', text => (log += text))
    const [socket] = await once(server, 'connection')
    await until(() => log.includes('waiting up to'))
    socket.resetAndDestroy()
    expect([(await once(child, 'close'))[0], log]).toEqual([1, expect.stringContaining('data is lost')])
  })

  it('carries TCP, UDP, ping and names through WireGuard, and nothing once the node is gone', async () => {
    const probes = ['tcp', 'udp'].flatMap(kind => [
      [`${kind},db.internal,7`, 'echoed'],
      [`${kind},fd09::1,7`, 'echoed'],
      [`${kind},10.9.0.1,8`, 'ECONNREFUSED'],
    ])
    const script = `ping -nc1 10.9.0.1; ping -nc1 fd09::1; ping -nc1 ${SERVER.v4}; dig internal SOA
      kill -9 ${children[1]!.pid}; python3 probe.py tcp,${SERVER.v4},8080`
    const barred = { [`tcp,${SERVER.v4},8080`]: 'ENETUNREACH', [`tcp,${SERVER.name},8080`]: 'unknown' }
    expect(await check(['--node', 'wg0'], { ...Object.fromEntries(probes), ...barred }, script)).toMatch(
      /from 10.9.0.1.*from fd09::1.*Net Unreachable.*ANSWER: 1.*\nE(NETUNREACH|CONNREFUSED)\n.*wg0 is gone/s,
    )
  })
})
