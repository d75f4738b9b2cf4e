/** The tools of a running lab see a stack node as one host: its Linux programs are a part of it. */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { type LabFileInput, type StartedLab, startLab } from '../../src/entry/lab.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { isAlive, isPaused, recordOf } from '../../src/lab/state/marks.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { PacketHead } from '../../src/tools/timeline/packet/head.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { FollowedFeed } from '../support/followed-feed.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun')

const LAB = {
  nodes: { a: {}, r: {}, b: {}, alone: {} },
  links: [{ endpoints: ['a', 'r'], impair: { delay: '1ms' } }, 'r -- b'],
} satisfies LabFileInput
/** Prints the id of a child, and waits. */
const FAMILY = ['sh', '-c', 'sleep 1000 & echo "child $!."; wait']

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

function putnext(...words: string[]) {
  let child!: ReturnType<typeof execFile>
  const ended = new Promise<{ code: number; text: string }>(resolve => {
    child = execFile(process.execPath, [MAIN, ...words], (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), text: stdout + stderr }),
    )
  })
  return Object.assign(ended, { child })
}

const childIn = (text: string) => recordOf(Number(/child (\d+)\./.exec(text)![1]))!

describe.skipIf(reason !== '').each(['netns', 'inproc'] as const)(
  titleWithSkipReason('tools in %s', reason),
  mode => {
    let lab: StartedLab
    beforeAll(async () => {
      lab = await startLab(LAB, { mode })
    })
    // It rejects if a program counts as crashed.
    afterAll(() => lab.close())

    /** The links that have the module "null", once for each instance. */
    async function withNull(node: string): Promise<string[]> {
      const { streams } = await (await lab.control(node)).plumbing()
      return streams.flatMap(({ name, instances }) =>
        instances.flatMap(one => (one.module === 'null' ? name : [])),
      )
    }

    it.for([
      ['a', ['eth0']],
      ['r', ['eth0', 'eth1']],
      ['alone', ['self']],
    ] as const)('push and pop on %s need no link', async ([node, links]) => {
      await lab.push(node, 'null')
      expect(await withNull(node)).toEqual(links)
      await lab.pop(node)
      expect(await withNull(node)).toEqual([])
    })

    it("pop spares a link's own modules, and changes all links or none", async () => {
      await expect(lab.pop('a')).rejects.toThrow('eth0 has no module but its impairment')
      await expect(lab.pop('b')).rejects.toThrow('eth0 has no module to pop')
      await lab.push('b', 'impair')
      await lab.pop('b')
      await lab.push('r', 'null', { link: 'a--r' })
      await expect(lab.pop('r')).rejects.toThrow('eth1 has no module to pop')
      await lab.push('r', 'impair', { link: 'eth1' })
      await expect(lab.pop('r')).rejects.toThrow('null on eth0, impair on eth1')
      for (const link of ['eth0', 'r--b']) await lab.pop('r', { link })
      expect(await withNull('r')).toEqual([])
    })

    it('plumb and route take the only link of a node', async () => {
      const [a, r] = [`${lab.name}/a`, `${lab.name}/r`]
      expect(await putnext('plumb', a, 'push', 'null')).toMatchObject({ code: 0 })
      expect(await withNull('a')).toEqual(['eth0'])
      expect(await putnext('plumb', a, 'pop')).toMatchObject({ code: 0 })
      expect((await putnext('plumb', a, 'pop')).text).toContain('no module but its impairment')
      expect((await putnext('plumb', r, 'push', 'null')).text).toContain('push eth0|eth1 null')
      expect(await putnext('route', a, 'add', '192.0.2.0/24')).toMatchObject({ code: 0 })
      expect((await putnext('route', a, 'get', '192.0.2.1')).text).toMatch(/stack +192.0.2.0\/24 +\S+ +eth0/)
    })

    it.for(['kill', 'stop', 'power-off'])('pause and %s hit the programs of a node', async fault => {
      const sides = mode === 'netns' ? (['kernel', 'stack'] as const) : (['stack'] as const)
      const programs = await Promise.all(sides.map(on => lab.spawn('b', FAMILY, { on })))
      const run = putnext('run', `${lab.name}/b`, '--', ...FAMILY)
      onTestFinished(() => void run.child.kill())
      let printed = ''
      run.child.stdout!.on('data', text => (printed += text))
      await until(() => printed.includes('.'))
      const texts = await Promise.all(programs.map(program => program.waitForOutput(/child \d+\./)))
      const all = [...[...texts, printed].map(childIn), ...programs.map(({ pid }) => recordOf(pid)!)]

      await lab.fault('pause b')
      await until(() => all.every(isPaused))
      await lab.fault('continue b')
      await until(() => !all.some(isPaused))
      await lab.fault(`${fault} b`)
      expect(all.filter(isAlive)).toEqual([])
      expect((await run).code).toBeGreaterThan(128)
      await lab.fault('start b')
      for (const program of programs) await program.close()
    })

    it('a program that has failed before a fault still fails the test', async () => {
      const program = await lab.spawn('b', ['sh', '-c', 'exit 3'], { on: 'stack' })
      await until(() => recordOf(program.pid) === null)
      await lab.fault('restart b')
      await expect(program.close()).rejects.toMatchObject({ exitCode: 3 })
    })

    if (mode !== 'netns') return

    /** Sends one datagram from a Linux program. */
    const send = (from: string, to: string, port: number) =>
      lab.exec(from, ['bash', '-c', `echo >/dev/udp/${lab.address(to)}/${port}`])

    it("a capture has each packet of a Linux program once, also one to the program's own node", async () => {
      const listening = await Promise.all(
        ['a', 'b', 'alone'].map(node => lab.capture(node, { filter: 'icmp' })),
      )
      const captures = await Promise.all(
        ['a', 'r', 'b', 'alone'].map(node => lab.capture(node, { filter: 'udp' })),
      )
      for (const [from, to] of [
        ['a', 'b'],
        ['a', 'a'],
        ['alone', 'alone'],
      ] as const)
        await send(from, to, 5000)
      // The answers to these pings follow the datagrams and their errors.
      for (const [from, to] of [
        ['a', 'b'],
        ['a', 'a'],
        ['alone', 'alone'],
      ] as const)
        await lab.exec(from, ['ping', '-c1', lab.address(to)])
      const ways = async (capture: (typeof captures)[number]): Promise<string[]> =>
        (await capture.stop()).map(({ link, direction }) => `${link} ${direction}`).sort()
      expect(await Promise.all(captures.map(ways))).toEqual([
        ['eth0 out', 'self in'],
        ['eth0 in'],
        ['eth0 in'],
        ['self in'],
      ])
      expect(await Promise.all(listening.map(ways))).toEqual([
        ['eth0 in', 'eth0 in', 'eth0 out', 'self in', 'self in', 'self out'],
        ['eth0 in', 'eth0 out', 'eth0 out'],
        ['self in', 'self in', 'self out'],
      ])
    })

    it('the timeline has each packet of a Linux program once on each link', async () => {
      const feed = new FollowedFeed(new NamespaceFeed(new RunningLab(FEATURES, lab.name, shim!, state.path)))
      for (const name of ['a', 'r', 'b']) await feed.one('plumbing', ({ node }) => node === name)
      await send('a', 'b', 5000)
      await send('a', 'b', 5001)
      const seen = (port: number): string[] =>
        feed.all('packet').flatMap(({ node, link, isSent, head, bytes }) => {
          const { destinationPort } = new PacketHead(Buffer.from(head, 'base64'), bytes)
          return destinationPort === port ? `${node} ${link} ${isSent ? 'out' : 'in'}` : []
        })
      await until(() => seen(5001).length >= 4)
      expect(seen(5000).sort()).toEqual(['a eth0 out', 'b eth0 in', 'r eth0 in', 'r eth1 out'])
      await feed.one('counts', ({ node, link, packets }) => node === 'a' && link === 'eth0' && packets >= 2)
      expect(feed.all('counts').filter(({ link, packets }) => link === 'self' && packets > 0)).toEqual([])
    })
  },
)
