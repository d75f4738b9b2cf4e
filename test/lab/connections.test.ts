/** `putnext connections` in namespaces, against the kernel's `ss`. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { kernelConnections } from '../../src/stack/host/netlink/tcp-diag.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NamespaceFeed } from '../../src/tools/view/namespace-feed.ts'
import { FollowedFeed } from '../support/followed-feed.ts'
import { until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')

const TEXT = `version: 1
name: pnconns
nodes: { n1: { processors: 2, services: [discard] }, host: { kind: linux } }
links: [{ endpoints: [n1, host], impair: { rate: 10mbit, delay: 2ms, limit: 5 } }]
`
const IDLE = 16
/** A Linux program on n1 accepts a connection and does not read. */
const SERVER = 'net.createServer({ pauseOnConnect: true }, one => (global.kept = one)).listen(5000)'
const client = (address: string): string =>
  `for (let i = 0; i < ${IDLE}; i++) net.connect(9, 'n1'); net.connect(5000, '${address}').write(Buffer.alloc(1e7))`

describe.skipIf(reason !== '')(titleWithSkipReason('connections of a lab in namespaces', reason), () => {
  let folder: ReturnType<typeof temporaryState>
  let lab: RunningLab
  const putnext = (...words: string[]) =>
    run('env', [`PUTNEXT_STATE_DIR=${folder.path}/s`, process.execPath, CLI, ...words])
  const start = (node: string, program: string) =>
    putnext(
      'lab',
      'exec',
      node,
      '--',
      'sh',
      '-c',
      '"$0" -e "$1" >/dev/null 2>&1 &',
      process.execPath,
      program,
    )
  const ss = (node: string, ...words: string[]): string =>
    run('ss', ['-N', `pnconns-${node}`, '-Htn', ...words]).text

  beforeAll(async () => {
    folder = temporaryState()
    writeFileSync(join(folder.path, 'lab.yaml'), TEXT)
    expect(putnext('lab', 'up', join(folder.path, 'lab.yaml'))).toMatchObject({ code: 0 })
    lab = new RunningLab(FEATURES, 'pnconns', shim!, join(folder.path, 's'))
    start('n1', SERVER)
    await until(() => ss('n1', '-l').includes(':5000'))
    start('host', client(lab.topology.links[0]!.ends[0]!.addresses[0]!.split('/')[0]!))
    await until(() => /persist.*backoff/s.test(ss('host', '-oi')))
  })

  afterAll(() => {
    putnext('lab', 'prune', '--all')
    folder.remove()
  })

  it.each(['host', 'n1'])('the kernel of %s has the figures of ss', async node => {
    const read = () =>
      kernelConnections(shim!, lab.namespacePath(node)).samples.find(one =>
        /:5000\b/.test(`${one.local} ${one.remote}`),
      )!
    let [sample, text] = [read(), '']
    await until(() => {
      sample = read()
      text = ss(node, '-i', 'sport = 5000 or dport = 5000')
      return JSON.stringify({ ...read(), sinceSentUs: sample.sinceSentUs }) === JSON.stringify(sample)
    })
    const figure = (name: string): number => Number(new RegExp(` ${name}([\\d.]+)`).exec(text)?.[1] ?? 0)
    const [, unread, pending, local, remote, congestion] = text
      .replace(/\[::ffff:(.*?)\]/g, '$1')
      .split(/\s+/)
    expect(sample).toMatchObject({
      ...{ state: 'ESTABLISHED', local, remote, congestion, unread: Number(unread) },
      mss: figure('mss:'),
      cwnd: figure('cwnd:') * figure('mss:'),
      peerWindow: figure('snd_wnd:'),
      rttUs: expect.closeTo(figure('rtt:') * 1_000, -2),
      minRttUs: expect.closeTo(figure('minrtt:') * 1_000, -2),
      acked: figure('bytes_acked:'),
      sent: figure('bytes_acked:') + Number(pending) - figure('notsent:'),
      received: figure('bytes_received:'),
      retransmits: figure('retrans:\\d+/'),
      unsent: figure('notsent:'),
    })
    expect(figure('lastsnd:') * 1_000).toBeGreaterThanOrEqual(sample.sinceSentUs!)
    expect(figure('lastsnd:') * 1_000).toBeLessThanOrEqual(read().sinceSentUs!)
  })

  it('the command names the closed window', () => {
    const { text } = putnext('connections', 'host', '--seconds', '0.2')
    expect(text).toMatch(/:5000 +kernel.*\n {2}The peer's window/)
    expect(putnext('connections', 'nowhere').text).toContain('no node named "nowhere"')
  })

  it("the feed has the connections of both processors and of the node's Linux programs, and the link's queue", async () => {
    const feed = new FollowedFeed(new NamespaceFeed(lab))
    const count = (owner: string): number =>
      new Set(
        feed.all('connection').flatMap(one => (one.node === 'n1' && one.owner === owner ? one.remote : [])),
      ).size
    await until(() => count('stack') === IDLE && count('kernel') === 1)
    const queue = await feed.one('queue', ({ node }) => node === 'host')
    expect(queue).toMatchObject({ link: 'eth0', rate: 10e6 })
    expect(queue.bytes).toBeGreaterThan(20_000)
  })
})
