/** Kernel hosts with programs, through the command. The state is in /run, as it is for users. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { namespaceRecorder } from '../../src/lab/capture/namespace-recorder.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { isAlive, isPaused, recordOf } from '../../src/lab/state/marks.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { JournalFaults } from '../../src/tools/view/journal-faults.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { freePort } from '../support/free-port.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const STATE = `/run/putnext/hosts-${process.pid}`
const absent = ['busybox', 'ping', 'tcpdump', 'curl'].find(name => findProgram([name]) === null)
const reason = missing('shim', 'namespaces', 'packet', 'ip') || (absent ? `no ${absent}` : '')

const labText = (port: number): string => `version: 1
name: pnhosts
nodes:
  pc: { kind: linux, exec: ["pwd; echo pc > /run/who"] }
  router: { kind: linux }
  web:
    kind: linux
    workdir: site
    env: { GREETING: hello }
    sysctls: { net.ipv4.ip_default_ttl: 33, net.ipv4.conf.eth0.arp_ignore: 1 }
    exec:
      - ip address add 192.0.2.1/32 dev lo && echo web >> /run/who
      - echo $GREETING > index.html
      - sh -c 'echo $$ > pid; exec busybox httpd -f' &
    ready: curl -sf --noproxy '*' localhost
    ports: ["${port}:80"]
links: [pc -- router, router -- web]
`

describe.skipIf(reason !== '')(titleWithSkipReason('kernel hosts', reason), () => {
  let folder = NO_STATE
  let port = 0
  const command = [`PUTNEXT_STATE_DIR=${STATE}`, process.execPath, CLI]
  const putnext = (...words: string[]) => run('env', [...command, ...words])
  const sh = (node: string, script: string): string =>
    putnext('lab', 'exec', node, '--', 'sh', '-c', script).text
  const fault = (...words: string[]): void =>
    expect(putnext('lab', 'fault', ...words)).toMatchObject({ code: 0 })
  const up = (text: string, ...flags: string[]) => {
    writeFileSync(join(folder.path, 'lab.yaml'), text)
    return putnext('lab', 'up', ...flags, join(folder.path, 'lab.yaml'))
  }
  const other = (keys: string): string => `version: 1\nname: pnbad\nnodes:\n  a: { kind: linux, ${keys} }\n`
  const page = (): string => run('curl', ['-s', '--noproxy', '*', `127.0.0.1:${port}`]).text
  const server = () => recordOf(Number(readFileSync(join(folder.path, 'site/pid'), 'utf8')))!
  const answers = (seconds: number): boolean[] =>
    ['10.77.3.2', 'fd77:3::2'].map(
      to => run('ip', ['netns', 'exec', 'pnhosts-pc', 'ping', '-c1', `-W${seconds}`, to]).code === 0,
    )

  beforeAll(async () => {
    folder = temporaryState()
    mkdirSync(join(folder.path, 'site'))
    port = await freePort()
    expect(up(labText(port))).toMatchObject({ code: 0 })
  })
  afterAll(() => {
    putnext('lab', 'prune', '--all')
    expect(readdirSync(STATE)).toEqual([])
    rmSync(STATE, { recursive: true })
    folder.remove()
  })

  it('have their own /run, variables, settings, folder, log and ports', () => {
    expect(sh('web', 'echo $(cat /run/who /proc/sys/net/ipv4/conf/eth0/arp_ignore) $GREETING $PWD')).toBe(
      `web 1 hello ${folder.path}/site\n`,
    )
    expect(sh('pc', 'cat /run/who')).toBe('pc\n')
    expect(putnext('lab', 'logs', 'pc').text).toBe(`${process.cwd()}\n`)
    expect(page()).toBe('hello\n')
    expect(readdirSync(`${STATE}/pnhosts`).filter(name => name.startsWith('router'))).toEqual([])
  })

  it('have one link-local address on a link', () => {
    expect(sh('pc', 'ip -6 address show eth0').match(/fe80::/g)).toHaveLength(1)
  })

  it("may empty their /run: the machine's stays, and commands and a resolv.conf in it still work", () => {
    // All of it happens above a /run and an /etc of the test's own.
    const machine = `mount -t tmpfs t /run; mount -t tmpfs t /etc; mkdir /run/resolve; touch /run/mine /etc/hosts
      echo '# names' > /run/resolve/conf; ln -s ../run/resolve/conf /etc/resolv.conf
      "$@" lab up -q ${folder.path}/own.yaml; "$@" lab exec a -- sh -c "$0" sh "$@" || true
      ls /run/mine /run/netns; "$@" lab down -q pnbad`
    const host = `touch /run/x; { rm -rf /run/*/* /run/*; find /run -delete; } 2>/dev/null; ls /run; cat /etc/resolv.conf
      "$@" lab fault -q kill b; "$@" lab status | grep -o stopped`
    writeFileSync(join(folder.path, 'own.yaml'), `${other('exec: []')}  b: { kind: linux }`)
    expect(run('unshare', ['-m', 'sh', '-ec', machine, host, 'env', ...command]).text).toBe(
      'netns\nputnext\nresolve\n# names\nstopped\n/run/mine\n\n/run/netns:\npnbad-a\npnbad-b\n',
    )
  })

  it('ping and are captured, also after a cut; other commands say what to use', async () => {
    const file = join(folder.path, 'router.pcapng')
    const capture = spawn('env', [
      ...command,
      'capture',
      'router',
      '--filter',
      'icmp',
      '--count',
      '2',
      '-w',
      file,
    ])
    const ended = once(capture, 'exit')
    await once(capture.stderr, 'data')
    fault('down', 'router--web')
    fault('up', 'router--web')
    expect(putnext('ping', 'pc', 'web', '-c', '1', '-W', '60s').text).toContain(
      'from 10.77.3.2: icmp_seq=1 ttl=32',
    )
    expect(await ended).toEqual([0, null])
    const kinds = run('tcpdump', ['-Z', 'root', '-nr', file]).text.match(/request|reply/g)
    expect(kinds).toEqual(['request', 'reply'])
    expect(putnext('ping', 'pc', 'web', '-c', '1', '-W', '60s', '--ttl', '1').text).toContain('Time to live')
    expect(putnext('plumb', 'web').text).toMatch(/pnhosts\/web is a kernel host.*lab exec/s)
  })

  it('count the frames that a capture had no room for', async () => {
    const record = namespaceRecorder(new RunningLab(FEATURES, 'pnhosts', shim!, STATE), 'pc', { snaplen: 64 })
    const sink = new Writable({ write: (_bytes, _encoding, done) => done() })
    // Nothing is read meanwhile. The loopback shows 4,000 frames of 60 kB, and the buffer holds 64 MiB.
    const flood = (): void =>
      void run('ip', ['netns', 'exec', 'pnhosts-pc', 'ping', '-fc1000', '-s60000', '127.0.0.1'])
    const { recorded, notRecorded } = await record(sink, AbortSignal.abort(), flood)
    expect(recorded).toBeGreaterThan(0)
    expect(notRecorded).toBeGreaterThanOrEqual(4_000 - 2 * recorded)
    expect(recorded).toBeLessThan(1_000)
  })

  it('are captured and powered off from the page, and then forward nothing', async () => {
    const lab = new RunningLab(FEATURES, 'pnhosts', shim!, STATE)
    const { controls } = new NamespaceFeed(lab)
    const chunks = controls.capture({ node: 'pc', stream: '', module: '' }, new AbortController().signal)
    const reader = chunks[Symbol.asyncIterator]()
    expect((await reader.next()).value.toString('hex', 0, 4)).toBe('0a0d0d0a')
    await reader.return?.()
    expect(answers(60)).toEqual([true, true])
    // A fault that was undone does not stand.
    await controls.happen('clear pc--router')
    await controls.happen('power-off router')
    expect(answers(0.1)).toEqual([false, false])
    const standing = new JournalFaults(lab.directory.journal, lab.topology).activeFaults(0)
    expect(standing).toMatchObject([{ action: 'kill', targets: ['router'] }])
    await controls.happen('start router')
    expect(answers(60)).toEqual([true, true])
  })

  it('ping from the page', async () => {
    const feed = new NamespaceFeed(new RunningLab(FEATURES, 'pnhosts', shim!, STATE))
    const ended = new AbortController()
    let shown = ''
    const running = feed.run(entries => {
      shown += JSON.stringify(entries)
    }, ended.signal)
    await feed.controls.happen('ping pc web')
    await until(() => /"action":"ping".*"packet","node":"web"/.test(shown), 'a request')
    await feed.controls.happen('stop-ping pc web')
    await until(() => shown.includes('stop-ping'), 'its end')
    ended.abort()
    await running
  })

  it('pause, stop, and start again with an empty /run', async () => {
    const first = server()
    fault('pause', 'web')
    await until(() => isPaused(first), 'the pause')
    expect(answers(0.1)).toEqual([false, false])
    expect(putnext('lab', 'status').text).toMatch(/web +linux +paused/)
    fault('continue', 'web')
    expect(page()).toBe('hello\n')
    fault('restart', 'web')
    expect([isAlive(first), page(), sh('web', 'cat /run/who')]).toEqual([false, 'hello\n', 'web\n'])
    process.kill(server().pid, 'SIGKILL')
    await until(() => /not healthy.*exit code 137/s.test(putnext('lab', 'status').text), 'the failure')
    fault('reset')
    expect(page()).toBe('hello\n')
    fault('stop', 'web')
    expect([page(), putnext('lab', 'status').text]).toEqual([
      '',
      expect.stringMatching(/web +linux +stopped/),
    ])
  })

  it('start anew when their settings change, and give a new link its settings', () => {
    const changed = labText(port).replace('hello', 'hi')
    expect(up(changed, '--reconfigure')).toMatchObject({ code: 0 })
    expect([page(), putnext('lab', 'status').code]).toEqual(['hi\n', 0])
    const first = server()
    expect(
      up(changed.replace('router -- web', '{ endpoints: [router, web], mtu: 1400 }'), '--reconfigure').code,
    ).toBe(0)
    expect([isAlive(first), sh('web', 'cat /proc/sys/net/ipv4/conf/eth0/arp_ignore')]).toEqual([true, '1\n'])
  })

  it.each([
    ['exec: ["no-such-server &"]', /not healthy.*exit code 127.*not found/s],
    ['exec: ["no-such-server & # web"]', /not healthy.*exit code 127/s],
    ['exec: ["exit 3"]', /^[^&]*exit code 3[^&]*$/],
    ['sysctls: { vm.none: 1 }', /:4:\d+.*only the settings under net/s],
    [
      'workdir: none, sysctls: { net.ipv4.none: 1, net.ipv4.tcp_ecn: x }',
      /:4:\d+.*no folder.*no such.*refuses/s,
    ],
  ])('do not come up with %s', (keys, message) => {
    expect(up(other(keys)).text).toMatch(message)
    expect(existsSync(`${STATE}/pnbad`)).toBe(false)
  })

  it('get a reset and a half-close through their ports, and pass them back', async () => {
    const [file, log] = [join(folder.path, 'server.cjs'), join(folder.path, 'seen')]
    writeFileSync(log, '')
    writeFileSync(
      file,
      `const note = text => require('fs').appendFileSync(${JSON.stringify(log)}, text + ' ')
      require('net').createServer({ allowHalfOpen: true }, socket => {
        socket.on('data', data => (String(data) === 'reset' ? socket.resetAndDestroy() : socket.write(data)))
        socket.on('end', () => (note('end'), socket.end('bye'))).on('error', () => note('reset'))
      }).listen(80, () => note('listens'))`,
    )
    const own = await freePort()
    expect(up(other(`exec: ["'${process.execPath}' ${file} &"], ports: ["${own}:80"]`)).code).toBe(0)
    const seen = async (count: number): Promise<string[]> => {
      const words = (): string[] => readFileSync(log, 'utf8').split(' ').slice(0, -1)
      await until(() => words().length >= count, 'a note of the server')
      return words()
    }
    const call = async () => {
      const socket = connect({ port: own, host: '127.0.0.1', allowHalfOpen: true })
      socket.write('hello')
      await once(socket, 'data')
      return socket
    }
    await seen(1)
    ;(await call()).resetAndDestroy()
    expect(await seen(2)).toEqual(['listens', 'reset'])
    expect(String(await once((await call()).end(), 'data'))).toBe('bye')
    expect(await seen(3)).toEqual(['listens', 'reset', 'end'])
    const socket = await call()
    socket.write('reset')
    await expect(once(socket, 'end')).rejects.toMatchObject({ code: 'ECONNRESET' })
    expect(putnext('lab', 'down', 'pnbad').code).toBe(0)
  })

  it('that never get ready show the output of their check', async () => {
    const topology = parseLab('bad.yaml', other('ready: "echo $((6 * 7)); false"'))
    await expect(
      bringUp(FEATURES, topology, { shim: shim!, state: STATE, healthTimeoutMs: 1 }),
    ).rejects.toThrow(/not ready.*42/s)
  })
})
