/** A process, and iPXE and Linux in QEMU, against the service `boot`. guide/network-boot.test.ts boots a machine without dnsmasq and disk. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { COMMANDS, GROUPS } from '../../../src/entry/commands.ts'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import type { NodeConfigInput } from '../../../src/node/config/config.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { runLine } from '../../support/cli/run-line.ts'
import { KERNEL_ROOT, MACHINE_MS, noIpxe, noMachine } from '../../support/machine.ts'
import { until } from '../../support/until.ts'
import { GuideShell, readerEnvironment } from '../guide/shell.ts'

const MAC = '52:54:00:00:00:11'
const [BRIDGE, TAP] = [`bootb${process.pid}`, `boott${process.pid}`]
const HUB_LINK = {
  name: `booth${process.pid}`,
  driver: 'tap',
  addresses: ['10.31.0.1/24'],
  kernel: { bridge: BRIDGE },
}
let directory: string

const sh = (script: string): unknown => execFileSync('sh', ['-ec', script], { cwd: directory })

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-machine-'))
  sh(`ip link add ${BRIDGE} up type bridge; ip address add 10.31.0.2/24 dev ${BRIDGE}
    ip tuntap add ${TAP} mode tap; ip link set ${TAP} master ${BRIDGE} up`)
})
afterEach(() => {
  sh(`ip link delete ${TAP}; ip link delete ${BRIDGE}`)
  rmSync(directory, { recursive: true, force: true })
})

function run(program: string, words: string) {
  const child = spawn(program, words.split(/\s+/), { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (output += String(data)))
  const kill = async (): Promise<void> => {
    // radvd ends its helper process only on SIGTERM.
    child.kill(program === 'radvd' ? 'SIGTERM' : 'SIGKILL')
    await ended
  }
  onTestFinished(kill)
  /** @returns all that it has printed */
  const prints = async (text: string, limitMs = 120_000): Promise<string> => {
    await until(() => output.includes(text) || child.exitCode !== null, text, limitMs).catch(() => {})
    expect(output).toContain(text)
    return output
  }
  return { prints, kill }
}

const qemu = (card: string, words: string) =>
  run(
    'qemu-system-x86_64',
    `-cpu max -nographic -no-reboot -nic tap,ifname=${TAP},script=no,downscript=no,model=${card},mac=${MAC} ${words}`,
  )

async function dnsmasq() {
  const server = run(
    'dnsmasq',
    `--no-daemon --conf-file=/dev/null --port=0 --interface=${BRIDGE} --no-ping --dhcp-leasefile=/dev/null
    --dhcp-range=10.31.0.100,10.31.0.110 --dhcp-host=${MAC},10.31.0.105`,
  )
  await server.prints('IP range')
  return server
}

const noDevices = missing('shim', 'namespaces', 'tun', 'ip')

it.skipIf(noDevices !== '')(
  titleWithSkipReason('a process boots on a bare card, and again without any server', noDevices),
  async () => {
    const card = `bootc${process.pid}`
    sh(
      `ip link add ${card} address ${MAC} up type veth peer name ${card}p; ip link set ${card}p master ${BRIDGE} up`,
    )
    onTestFinished(() => void execFileSync('ip', ['link', 'delete', card]))
    const machines = { pc1: { mac: MAC, address: '10.31.0.11', labels: { role: 'web' } } }
    const boot = { directory: 'image', dhcp: { subnet: '10.31.0.0/24' }, machines }
    const services = { store: { directory: 'data' }, centre: true, boot }
    const config = {
      version: 1,
      from: 'anyone',
      name: 'hub',
      guard: false,
      control: false,
      links: [HUB_LINK],
      services,
    }
    await using hub = await Node.start(checkNodeConfig(config as NodeConfigInput), { directory })
    const env = { PUTNEXT_STATE_DIR: join(directory, 'state') }
    const putnext = (line: string, signal = new AbortController().signal) =>
      runLine({ commands: COMMANDS, groups: GROUPS }, line, { env, signal })

    /** Runs the node until its status shows all of these texts. @returns its output */
    async function bootUntil(...texts: string[]): Promise<string> {
      const stop = new AbortController()
      const running = putnext(`node boot --device ${card} --directory ${directory}/pc1`, stop.signal)
      const shows = async (): Promise<boolean> => {
        const { stdout } = await putnext('node status pc1 --json')
        return texts.every(text => stdout.includes(text))
      }
      const error = await until(shows, texts.join()).catch(thrown => thrown)
      stop.abort()
      const { stderr } = await running
      expect(error, stderr).toBeUndefined()
      return stderr
    }

    expect(await bootUntil('10.31.0.11/24', '"unreachable":null', '"serving":true')).toContain(
      `knows ${MAC} as pc1`,
    )
    await hub.close()
    const file = join(directory, 'pc1/node.yaml')
    writeFileSync(file, readFileSync(file, 'utf8').replace('centre:\n', '$&  catchUpMs: 0\n'))
    expect(await bootUntil('10.31.0.11/24', '"serving":true')).toContain('booting from')
  },
)

const noDnsmasq = noIpxe() || missingProgram('dnsmasq') || missingProgram('radvd')

for (const role of ['server', 'proxy'])
  it.skipIf(noDnsmasq !== '')(
    titleWithSkipReason(`iPXE gets script, kernel and initrd from a DHCP ${role}`, noDnsmasq),
    async () => {
      mkdirSync(join(directory, 'image'))
      // iPXE runs a script as it runs a kernel.
      writeFileSync(join(directory, 'image/kernel'), '#!ipxe\nimgstat\necho the kernel runs\n')
      writeFileSync(join(directory, 'image/initrd'), Buffer.alloc(1_234_567, 'putnext'))
      // Without a router, iPXE waits 16 s for IPv6.
      writeFileSync(
        join(directory, 'radvd.conf'),
        `interface ${BRIDGE} { AdvSendAdvert on; AdvDefaultLifetime 0; };`,
        { mode: 0o644 },
      )
      run(
        'radvd',
        `--nodaemon --logmethod stderr --config ${directory}/radvd.conf --pidfile ${directory}/radvd.pid`,
      )
      if (role === 'proxy') await dnsmasq()
      const dhcp = role === 'proxy' ? role : { subnet: '10.31.0.0/24', pool: '10.31.0.100-10.31.0.110' }
      const services = { boot: { directory: 'image', dhcp, machines: { pc1: { mac: MAC } } } }
      const config = { version: 1, from: 'anyone', name: 'hub', guard: false, links: [HUB_LINK], services }
      await using _hub = await Node.start(checkNodeConfig(config as NodeConfigInput), { directory })
      const output = await qemu('virtio-net-pci', '-m 64 -boot n').prints('the kernel runs')
      expect(output).toContain('initrd : 1234567 bytes')
    },
  )

const reason = noMachine() || noDnsmasq || missingProgram('mkfs.ext4')

it.skipIf(reason !== '')(
  titleWithSkipReason(
    'a machine boots beside dnsmasq, and after a power cut from its disk, without any server',
    reason,
  ),
  async () => {
    const shell = new GuideShell(directory, readerEnvironment(directory))
    onTestFinished(() => shell.close())
    const type = (line: string): Promise<string> => shell.run(line, MACHINE_MS)
    const boot = {
      directory: 'image',
      arguments: 'console=ttyS0 quiet',
      machines: { pc1: { mac: MAC, groups: ['web'] } },
    }
    const trust = { root: 'root.crt', certificate: 'hub.crt', key: 'hub.key' }
    const services = { store: { directory: 'data' }, authority: { directory: 'ca' }, centre: true, boot }
    const hub = { version: 1, name: 'hub', links: [HUB_LINK], trust, services }
    writeFileSync(join(directory, 'hub.yaml'), JSON.stringify(hub))
    writeFileSync(join(directory, 'alone.yaml'), JSON.stringify({ ...hub, services: {} }))
    const startHub = (file: string): Promise<string> =>
      type(
        `rm -f log; putnext node run ${file} > log 2>&1 & until grep -qs '^ready\\|^putnext:' log; do sleep 0.2; done; cat log`,
      )
    const call = (): Promise<string> =>
      type('until putnext rpc ping 10.31.0.105 rpcbind 4 --node hub --count 1; do sleep 1; done')
    await type(
      `putnext boot image --kernel ${KERNEL_ROOT} image; truncate -s 64M disk; mkfs.ext4 -q -L putnext disk`,
    )
    await type('putnext ca init; putnext ca issue node hub --for 10.31.0.1')
    expect(await startHub('hub.yaml')).toContain('ready: hub')
    await type('putnext config set group=web services.rpcbind=true')
    const server = await dnsmasq()

    const hardware = '-m 1G -drive file=disk,format=raw'
    const first = qemu('e1000', `${hardware} -boot n`)
    expect(await first.prints('ready: pc1', MACHINE_MS)).toContain('joined as node pc1')
    await call()
    await Promise.all([first.kill(), server.kill(), type('putnext node stop hub; wait')])

    expect(await startHub('alone.yaml')).toContain('ready: hub')
    const second = qemu(
      'e1000',
      `${hardware} -kernel image/kernel -initrd image/initrd -append console=ttyS0`,
    )
    expect(await second.prints('ready: pc1', MACHINE_MS)).toContain('booting from /var/lib/putnext/node.yaml')
    await call()
    await type('putnext node stop hub; wait')
  },
  3 * MACHINE_MS,
)
