// @module-tag long
/** A congestion control from a file: compared, checked, loaded and chosen. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { startLab } from '../../../entry/sim.ts'
import { configureModule } from '../../../node/plumbing/plumbing.ts'
import { attach } from '../../../stack/ipc/client.ts'
import { connect } from '../../../stack/socket/net/net.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
// Before a test begins: on a busy machine these take as long as a test may.
import '../lab/lab-up.ts'
import '../node/node-run.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-congestion-'))
afterAll(() => rmSync(directory, { recursive: true }))

function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

const control = (name: string, cwnd: string, file = `${name}.mjs`): string =>
  write(
    file,
    `export default { kind: 'congestion', name: '${name}', ownsWindow: true, ack(flow) { flow.cwnd = ${cwnd} } }`,
  )
const MINE = control('mine', '8 * flow.mss')
const BAD = control('bad', 'NaN')

const run = (line: string | string[], options: RunOptions = {}): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: { PUTNEXT_STATE_DIR: directory }, ...options })

describe('cli: congestion controls in virtual time', () => {
  it('compares on a trace, and gives no figures for a control that fell back', async () => {
    const picture = join(directory, 'out.svg')
    const words = `sim congestion ${MINE} ${BAD} --seconds 2 --json --picture ${picture} --link`.split(' ')
    const { code, stdout } = await run([...words, `trace=${write('trace', '6\n')} delay=5ms`])
    const { version, links } = JSON.parse(stdout).result
    expect([code, version]).toEqual([3, 1])
    expect(links[0].results).toMatchObject([{ control: 'cubic' }, { control: 'mine' }])
    expect(links[0].results[1].bitsPerSecond / 1e6).toBeCloseTo(1.93, 1)
    expect(links[0].failures).toEqual([{ control: 'bad', problem: expect.stringContaining('NaN') }])
    expect(readFileSync(picture, 'utf8')).toContain('failed on this link')
    expect(readFileSync(picture, 'utf8')).not.toMatch(/NaN|undefined/)
  })

  it.each([
    ['vegas', 'one of cubic, newreno, bbr'],
    ['bbr --link delay=1ms', 'has no bottleneck'],
    ['bbr --link rat=1mbit', 'unknown key "rat"'],
    ['bbr --picture a.png', 'writes SVG'],
    ['cubic:b=1', 'no option "b"; known: beta'],
  ])('refuses sim congestion %s', async (words, text) => {
    expect((await run(`sim congestion ${words}`)).stderr).toContain(text)
  })

  it('module check gives the reason of a fallback', async () => {
    expect(await run(`module check ${BAD}`)).toMatchObject({
      code: 3,
      stdout: expect.stringContaining('NaN'),
    })
    expect(await run(`module check ${MINE}`)).toMatchObject({ code: 0 })
  })

  it('sim congestion and module check give options to a control, beside a queue with its own', async () => {
    const file = write(
      'both.mjs',
      `export const sized = { kind: 'congestion', name: 'sized', options: { segments: 0 }, ownsWindow: true,
        ack(flow) { flow.cwnd = flow.options.segments * flow.mss } }
      export const fifo = { kind: 'queue', name: 'fifo', options: { k: 1 }, init: () => [],
        enqueue: (queue, packet) => void queue.state.push(packet), dequeue: queue => queue.state.shift() ?? null }`,
    )
    const words = `sim congestion ${file}:segments=2 ${file}:segments=4 --seconds 1 --json --link`.split(' ')
    const { results } = JSON.parse((await run([...words, 'rate=2mbit delay=20ms'])).stdout).result.links[0]
    expect(results.slice(1)).toMatchObject([
      { control: 'sized:segments=2', windowBytes: expect.arrayContaining([2 * 1_448]) },
      { control: 'sized:segments=4', windowBytes: expect.arrayContaining([4 * 1_448]) },
    ])
    expect(await run(['module', 'check', file, '--options', '{"segments":2,"k":2}'])).toMatchObject({
      code: 0,
    })
    const { stderr } = await run(['module', 'check', file, '--options', '{"segment":2}'])
    expect(stderr).toContain('no option "segment"; known: segments')
  })

  it('a simulated node runs it, and a listener keeps its own choice when that of the node changes', async () => {
    const { world, lab } = await startLab({
      modules: [MINE],
      nodes: { a: { tcp: { congestion: 'mine' } } },
    })
    const node = lab.node('a')
    const listener = TcpListener.open(node.runtime, { port: 80, settings: { congestion: 'mine' } })
    configureModule(node.runtime, 'tcp', 'tcp', { congestion: 'bbr' })
    const socket = connect(node, 80, '127.0.0.1')
    const used = () => socket._handle!.tcp!.connection.info()!.congestion
    expect(() => socket.setCongestionControl('mine')).toThrow('after the event "connect"')
    await until(() => world.run(10).then(() => !socket.connecting))
    expect([used(), listener.accept()!.info()!.congestion]).toEqual(['bbr', 'mine'])
    socket.setCongestionControl('mine')
    expect(used()).toBe('mine')
    socket.destroy()
    await world.end()
  })

  it('a script chooses it', async () => {
    const option = { fd: 3, name: 'TCP_CONGESTION' }
    const lines = [
      { cmd: 'config', tcp: { congestion: 'mine' } },
      { cmd: 'socket' },
      { cmd: 'getsockopt', ...option },
      { cmd: 'setsockopt', ...option, value: 'other' },
    ]
    const stdin = lines.map(line => JSON.stringify(line)).join('\n')
    const { stdout } = await run(`tcp script --load ${MINE}`, { stdin })
    expect(stdout).toMatch(/"result":"mine".*\n.*known: cubic, newreno, bbr, mine/)
  })

  it.each([
    ['node run', 'tcp: {congestion: mien}', ':4:19'],
    ['lab up --mode sim', 'nodes: {a: {tcp: {congestion: mien}}}', ':4:31'],
  ])('%s refuses an unknown name at its place', async (command, line, place) => {
    const file = write('wrong.yaml', `version: 1\nname: n1\nmodules: [./mine.mjs]\n${line}\n`)
    expect((await run(`${command} ${file}`)).stderr).toMatch(
      new RegExp(`${place}.*known: cubic, newreno, bbr, mine`),
    )
  })
})

describe('cli: congestion controls on a node', () => {
  const ipc = join(directory, 'ipc')
  beforeAll(async () => {
    const text =
      'version: 1\nname: n1\nmodules: [./mine.mjs]\ntcp: {congestion: mine}\nservices: [iperf, echo]\n'
    const stop = new AbortController()
    const ended = run(`node run ${write('n1.yaml', text)} --ipc ${ipc}`, { signal: stop.signal })
    await until(async () => (await run('node status n1')).code === 0, 'the node runs')
    return async () => {
      stop.abort()
      await ended
    }
  })

  const iperf = (words: string): Promise<Said> => run(`iperf n1 -c 127.0.0.1 -n 32M ${words}`)
  const used = async (words = ''): Promise<string[]> => {
    const { end } = JSON.parse((await iperf(`--json ${words}`)).stdout).result
    return [end.sender_tcp_congestion, end.receiver_tcp_congestion]
  }

  it("connections and open listeners follow the node's choice, unless they make their own", async () => {
    expect(await used()).toEqual(['mine', 'mine'])
    expect(await used('-C bbr -R')).toEqual(['bbr', 'bbr'])
    expect((await iperf('-C other')).stderr).toMatch(/cubic.*mine/)
    expect((await run('plumb n1 set tcp congestion=other')).stderr).toMatch(/cubic.*mine/)
    await run('plumb n1 set tcp congestion=reno')
    expect(await used()).toEqual(['newreno', 'newreno'])
  })

  it('an attached program chooses it', async () => {
    const client = await attach(ipc)
    const settings = { congestion: 'mine' }
    const connection = TcpConnection.connect(client.runtime, { address: '127.0.0.1', port: 7, settings })
    expect(await connection.stream.ioctl('tcp.info')).toMatchObject(settings)
    expect(() => connection.set({ congestion: 'other' })).toThrow(/cubic.*mine/)
    connection.abort()
    await client.close()
  })

  it('iperf reports a fallback, and a reload mends it', async () => {
    await run(`plumb n1 reload ${BAD}`)
    expect(await iperf('-C bad')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the sender used cubic, not bad'),
    })
    const { stdout } = await run(`plumb n1 reload ${control('bad', '1e6', 'mended.mjs')}`)
    expect(stdout).toContain('bad: new connections get this version')
    expect(await used('-C bad')).toEqual(['bad', 'bad'])
  })
})
