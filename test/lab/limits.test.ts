/** Each limit of connections with kernel hosts. Most flows share one full link, beside a second way between its routers. */
import { spawn } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import type { ConnectionEntry } from '../../src/node/watch/entries.ts'
import { diagnoseLimit } from '../../src/node/watch/tcp-limit.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { FollowedFeed } from '../support/followed-feed.ts'
import { until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

/** The links are slow and long, so that a busy machine changes little. BBR, some hosts' default, hardly reacts to loss. */
const TEXT = `version: 1
name: pnlimits
defaults: { node: { kind: linux, sysctls: { net.ipv4.tcp_congestion_control: reno } } }
nodes:
  a:
  lossy:
  tight: { sysctls: { net.ipv4.tcp_wmem: 4096 8192 8192 } }
  ra: { routes: [{ to: 10.9.2.2/32, link: thin }] }
  rb:
  b: { addresses: [10.9.1.2/24] }
  far: { addresses: [10.9.2.2/24] }
  small: { addresses: [10.9.3.2/24], sysctls: { net.ipv4.tcp_rmem: 4096 8192 8192 } }
  moon: { addresses: [10.9.4.2/24] }
  gone: { addresses: [10.9.5.2/24] }
links:
  - a -- ra
  - tight -- ra
  - { endpoints: [lossy, ra], from: { lossy: { impair: { loss: 12% } } } }
  - { name: wide, endpoints: [ra, rb], impair: { delay: 120ms, rate: 2mbit, queue: fq_codel, target: 400ms } }
  - { name: thin, endpoints: [ra, rb], impair: { delay: 20ms, rate: 500kbit, limit: 20 } }
  - rb -- b
  - rb -- far
  - rb -- small
  - { endpoints: [ra, moon], impair: { delay: 600ms } }
  - { endpoints: [ra, gone], impair: { loss: 100% } }
`
const SERVER = `
  for (const port of [5001, 5002, 5003, 5006, 5007, 5008, 5009, 5011]) net.createServer(one => one.resume()).listen(port)
  net.createServer({ noDelay: true }, one => one.pipe(one)).listen(5004)
  net.createServer({ pauseOnConnect: true }, one => (global.kept = one)).listen(5005)`
const FLOOD = `const block = Buffer.alloc(1e6)
  const flood = (port, host) => {
    const one = net.connect(port, host).on('drain', () => one.write(block))
    one.write(block)
  }`
const CLIENTS = `${FLOOD}
  flood(5001, '10.9.1.2'); flood(5005, '10.9.1.2'); flood(5006, '10.9.2.2'); flood(5008, '10.9.3.2')
  const slow = net.connect(5003, '10.9.1.2').setNoDelay()
  setInterval(() => slow.write(block.subarray(0, 500)), 50)
  const asker = net.connect(5004, '10.9.1.2').setNoDelay().on('data', data => asker.write(data))
  asker.write(block.subarray(0, 1_200))`
/** Linux lets one large write exceed the send buffer by 64 KiB. */
const SMALL_WRITES = `const one = net.connect(5007, '10.9.1.2').setNoDelay()
  const write = () => one.write(Buffer.alloc(1_400), write)
  write()`
/** These begin with the judged span. */
const LATE_CLIENTS = `
  net.connect(5009, '10.9.1.2')
  net.connect(5010, '10.9.5.2').on('error', () => {})
  net.connect(5011, '10.9.4.2').write(Buffer.alloc(1e6))`
const EXPECTED = [
  ['a bulk transfer', 5001, 'rate', ['wide']],
  ['one behind loss', 5002, 'loss', []],
  ['a slow writer', 5003, 'program', []],
  ['requests that wait for their answers', 5004, 'round-trip', []],
  ['a reader that has stopped', 5005, 'window', []],
  ['a bulk transfer over the other link', 5006, 'rate', ['thin']],
  ['a small send buffer', 5007, 'send-buffer', []],
  ['a small receive buffer', 5008, 'window', []],
  ['a connection without data', 5009, 'idle', []],
  ['a SYN without an answer', 5010, 'path', []],
  ['the first round trips of a long way', 5011, 'slow-start', []],
] as const
/** Bytes of the bulk flow that pass before the judged span. */
const EARLY_BYTES = 300_000
/** Bytes of the flow in slow start with which that span ends: those of two round trips. */
const JUDGED_BYTES = 40_000
/** Least number of retransmissions in the span of the flow behind loss. */
const LOSSES = 4

describe.skipIf(reason !== '')(titleWithSkipReason('limits of kernel hosts', reason), () => {
  let folder: ReturnType<typeof temporaryState>
  const putnext = (...words: string[]) =>
    run('env', [`PUTNEXT_STATE_DIR=${folder.path}/s`, process.execPath, CLI, ...words])
  // The lab ends its programs.
  const start = (node: string, program: string): void =>
    void spawn('ip', ['netns', 'exec', `pnlimits-${node}`, process.execPath, '-e', program], {
      stdio: 'ignore',
    })

  beforeAll(async () => {
    folder = temporaryState()
    writeFileSync(join(folder.path, 'lab.yaml'), TEXT)
    expect(putnext('lab', 'up', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    for (const node of ['b', 'far', 'small', 'moon']) {
      start(node, SERVER)
      await until(() => run('ss', ['-N', `pnlimits-${node}`, '-Htnl']).text.includes(':5005'))
    }
    start('lossy', `${FLOOD}; flood(5002, '10.9.1.2')`)
    start('tight', SMALL_WRITES)
    start('a', CLIENTS)
  })

  afterAll(() => {
    putnext('lab', 'prune', '--all')
    folder.remove()
  })

  it('are named by the same rules as those of stacks', async () => {
    const source = new NamespaceFeed(new RunningLab(FEATURES, 'pnlimits', shim!, join(folder.path, 's')))
    const feed = new FollowedFeed(source)
    const sampleOf = (port: number, matches: (one: ConnectionEntry) => boolean): Promise<ConnectionEntry> =>
      feed.one('connection', one => one.remote.endsWith(`:${port}`) && matches(one))
    await feed.one('queue')
    await sampleOf(5005, ({ peerWindow, acked }) => acked > 1 && peerWindow === 0)
    const readyUs = feed.all('connection').at(-1)!.us
    const first = await sampleOf(5001, ({ us, acked }) => us >= readyUs && acked > EARLY_BYTES)
    start('a', LATE_CLIENTS)
    const last = await sampleOf(5011, ({ acked }) => acked > JUDGED_BYTES)
    // The span of the flow behind loss has several losses, and does not end in a timeout.
    const { retransmits } = await sampleOf(5002, ({ us }) => us >= first.us)
    const lossy = await sampleOf(5002, one => one.us >= last.us && one.retransmits >= retransmits + LOSSES)
    const recovered = await sampleOf(5002, ({ acked, backoff }) => acked > lossy.acked && backoff === 0)
    for (const [what, port, cause, links] of EXPECTED) {
      const untilUs = (port === 5002 ? recovered : last).us
      const samples = feed.all('connection').filter(({ us }) => us >= first.us && us <= untilUs)
      const own = samples.filter(({ remote }) => remote.endsWith(`:${port}`))
      const peer = samples.filter(({ local }) => local.endsWith(`:${port}`))
      const limit = diagnoseLimit({ own, peer, queues: feed.all('queue'), outline: source.outline })
      expect(own, what).not.toHaveLength(0)
      expect.soft(limit, `${what}: ${limit.text}`).toMatchObject({ cause, links })
    }
  })
})
