/** A node with two processors, as people see and change it. */
import { execFileSync } from 'node:child_process'
import { readFileSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { makeSignature, publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { applyLive } from '../../src/features/centre/managed/apply-live.ts'
import { changedKeys } from '../../src/features/centre/managed/live-keys.ts'
import type { PlumbingStream, TimelineEntry } from '../../src/node/watch/entries.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { FilterListing } from '../../src/stack/inet/filter/filter.ts'
import { FLOWS, ProcessorsSite } from '../support/processors-site.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip')
const noTshark = findProgram(['tshark']) === null

/** A module that counts what comes up. `fails` names the procedure that throws on processor 1; `stalls` stops that one. */
const probeSource = (version: number, fails = ''): string => `
const check = (q, step) => {
  if (q.stream.runtime.siblings.index === 0) return
  if (step === (q.state.fails ?? '${fails}')) throw new Error('not here')
  if (step === 'put' && q.state.stalls) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500)
  if (step === 'put') q.state.stalls = false
}
export default {
  name: 'probe', hiwat: 1024, lowat: 256,
  open: (q, options = {}, former) => {
    q.state = { level: 0, ...options, up: former ?? 0 }
    check(q, 'open')
    return q.state
  },
  handOver: q => q.state.up,
  close: () => {},
  configure: (q, { level }) => {
    check(q, 'configure')
    q.state.level = level
  },
  read: { put: (q, mp) => { if (mp.type === 0) { check(q, 'put'); q.state.up++ } q.next.put(q.next, mp) } },
  write: { put: (q, mp) => q.next.put(q.next, mp) },
  counters: ({ up, level }) => ({ up, level, 'version-max': ${version} }),
}`

const fieldsOf = (file: string, ...fields: string[]): string[][] =>
  execFileSync('tshark', ['-n', '-r', file, '-T', 'fields', ...fields.flatMap(name => ['-e', name])], {
    encoding: 'utf8',
    stdio: 'pipe',
  })
    .trimEnd()
    .split('\n')
    .map(line => line.split('\t'))

describe.skipIf(reason !== '')(titleWithSkipReason('two processors are one node', reason), () => {
  let site: ProcessorsSite
  let edits = 0

  beforeAll(async () => {
    site = new ProcessorsSite(shim as Shim)
    await site.start({ services: { echo: true } })
  })
  afterAll(async () => expect(await site.close()).toBe(true))

  function probeFile(version: number, fails?: string): string {
    const file = site.write('probe.mjs', probeSource(version, fails))
    utimesSync(file, ++edits, edits)
    return file
  }
  const countersOf = async (label: string) =>
    (await site.stream()).instances.find(one => one.label === label)!.counters

  it('a watch has the packets of both in one order, and the sums of counts and plumbing', async () => {
    const stop = new AbortController()
    onTestFinished(() => stop.abort())
    const watch = await site.client.watch(stop.signal)
    const entries: TimelineEntry[] = []
    const read = async (): Promise<void> => {
      for await (const entry of watch.entries) entries.push(entry)
    }
    read().catch(() => {})
    const looks = () => entries.filter(entry => entry.type === 'plumbing')
    async function look(): Promise<PlumbingStream[]> {
      const { length } = looks()
      await watch.askPlumbing()
      await until(() => looks().length > length)
      return looks()[length]!.streams.filter(({ name }) => name === 'tun0')
    }
    await look()
    await site.send(7, 100)
    await until(() => entries.some(entry => entry.type === 'counts' && entry.bytes === FLOWS * 128))
    await until(
      () => entries.filter(entry => entry.type === 'packet' && entry.bytes === 128).length === 2 * FLOWS,
    )
    const [tun, ...others] = await look()
    expect([tun, others]).toMatchObject([{ processors: [0, 1] }, []])
    expect(tun!.instances.at(-1)!.write.messages).toBe(FLOWS)
    expect(tun!.instances.at(-1)!.copied['kernel']).toBeGreaterThanOrEqual(2 * FLOWS * 128)
    const times = entries.map(({ us }) => us)
    expect(times).toEqual(times.toSorted((one, other) => one - other))
  })
  async function pushProbe(options: object = {}): Promise<void> {
    await site.client.change({ op: 'load', file: probeFile(1) })
    await site.client.change({ op: 'push', stream: 'tun0', module: 'probe', options })
    onTestFinished(
      async () => void (await site.client.change({ op: 'remove', stream: 'tun0', module: 'probe' })),
    )
  }
  const request = async <T>(method: string, path: string, body?: object): Promise<T> =>
    (await site.client.follow<T>(method, path, body).next()).value as T

  it('status, counters, metrics and plumbing add up, and a connection is changed where it is', async () => {
    const { client, node } = site
    const sockets = await site.connect()
    const { processors, arena, network } = await client.status()
    expect(processors!.map(({ connections }) => connections > 0)).toEqual([true, true])
    expect(processors![0]!.connections + processors![1]!.connections).toBe(FLOWS)
    expect(arena.bytes).toBe(2 * node.runtime.arena.bytes.length)
    expect(network).toMatchObject({
      tcp: { states: { ESTABLISHED: FLOWS }, listeners: [{ accepted: FLOWS }] },
    })
    expect(await site.run('node status n1')).toMatch(
      /thread 1: [1-9]\d* packets in, \d+ out, \d+ connections?, busy/,
    )
    // On a busy machine the kernel sends a connection's one byte again, and that copy counts too.
    const bytes = FLOWS + (node.counters()['tcp']!['duplicate-data'] ?? 0)
    for (const counters of [await client.counters(), node.counters()])
      expect(counters['tcp']!['bytes-in']).toBe(bytes)
    for (const text of [await client.metrics(), node.metrics()])
      expect(text).toContain(`{part="tcp",counter="bytes-in"} ${bytes}\n`)
    expect((await client.copies()).movedBytes).toBeGreaterThanOrEqual(2 * FLOWS)
    const streams = node.plumbing()
    expect(streams.filter(({ name }) => name === 'tun0' || name === 'tcp:[::]:7')).toMatchObject([
      { processors: [0, 1] },
      { processors: [0, 1] },
    ])
    const connections = streams.filter(({ name }) => name.startsWith('tcp:10.77.1.2:7-'))
    expect(connections).toHaveLength(FLOWS)
    const { name: stream } = connections.find(({ processors }) => processors![0] === 1)!
    expect((await client.change({ op: 'push', stream, module: 'null' })).stream!.processors).toEqual([1])
    expect(await site.modules(stream)).toEqual(['null'])
    await expect(client.change({ op: 'pop', stream: 'tun9' })).rejects.toMatchObject({
      code: 'ERR_NOT_FOUND',
    })
    for (const socket of sockets) socket.resetAndDestroy()
    await until(() => node.status().processors!.every(({ connections }) => connections === 0))
  })

  it('a change that one processor refuses is made on none', async () => {
    const { client } = site
    await client.change({ op: 'load', file: probeFile(1) })
    const pushed = client.change({ op: 'push', stream: 'tun0', module: 'probe', options: { fails: 'open' } })
    await expect(pushed).rejects.toThrow('thread 1: cannot push probe: not here')
    expect(await site.modules()).toEqual([])
    await pushProbe({ fails: 'configure', level: 1 })
    const set = client.change({ op: 'configure', stream: 'tun0', module: 'probe', options: { level: 5 } })
    await expect(set).rejects.toThrow('thread 1: cannot set probe')
    expect(await countersOf('probe')).toMatchObject({ level: 2 })
  })

  it('a reload replaces the instances of all processors, with their state, or none', async () => {
    const { client } = site
    await pushProbe()
    await site.send(9)
    await until(async () => (await countersOf('probe'))['up']! >= FLOWS)
    await expect(client.change({ op: 'reload', file: probeFile(2, 'open') })).rejects.toThrow(
      'thread 1: probe on tun0',
    )
    expect(await countersOf('probe')).toMatchObject({ 'version-max': 1 })
    expect(await site.node.reloadModules(probeFile(3))).toMatchObject([{ module: 'probe', instances: 2 }])
    expect(await countersOf('probe')).toMatchObject({ 'version-max': 3 })
    expect((await countersOf('probe'))['up']).toBeGreaterThanOrEqual(FLOWS)
  })

  it('a module that throws on one processor is taken off on all, and a reload puts it back', async () => {
    await pushProbe()
    await site.client.change({ op: 'reload', file: probeFile(2, 'put') })
    await site.send(9)
    await until(() => site.node.events.since().some(({ name }) => name === 'plumbing.taken-off'))
    expect(await site.client.failedModules()).toMatchObject([{ module: 'probe', isStopped: true }])
    expect(await site.node.reloadModules(probeFile(3))).toMatchObject([{ restored: 2 }])
    expect(await site.client.failedModules()).toEqual([])
    expect(await site.modules()).toEqual(['probe'])
  })

  it('a module that stops its link is listed once, and a dismissal opens the link on all processors', async () => {
    const takenOff = () => site.node.events.since().filter(({ name }) => name === 'plumbing.taken-off').length
    const before = takenOff()
    await site.client.change({ op: 'load', file: probeFile(2, 'put') })
    await site.client.change({ op: 'push', stream: 'tun0', module: 'probe' })
    await site.send(9)
    await until(() => takenOff() > before)
    const failures = [{ module: 'probe', stream: 'tun0', reason: 'not here', isStopped: true, count: 1 }]
    expect(await site.client.failedModules()).toMatchObject(failures)
    expect((await site.client.status()).failedModules).toMatchObject(failures)
    expect(await site.run('plumb n1 dismiss')).toMatch(/^dismissed .* probe on tun0: tun0 is open now.*\n?$/)
    expect([await site.modules(), site.node.failedModules()]).toEqual([[], []])
  })

  it('plumb shows a module that a program has pushed on its own processor only', async () => {
    const { stream } = site.node.links.get('tun0')!
    stream.push('null')
    expect(await site.run('plumb n1')).toMatch(/null +only on thread 0/)
    stream.pop()
  })

  it('a processor that is stuck is shown so, and does not hold up the status', async () => {
    await pushProbe({ stalls: true })
    await site.send(9)
    await until(async () => !(await site.client.status()).processors![1]!.answers)
    await until(async () => (await site.client.status()).processors![1]!.answers)
  })

  it('impair has one rate for the link, and a request reaches each instance', async () => {
    const { client } = site
    // The link has credit for ten of the datagrams, and takes 8 s for each further one.
    await client.impair('tun0', { direction: 'in', rate: 100, burst: 1_050, match: '10.77.1.1/32' })
    await site.send(9, 72)
    await until(async () => (await countersOf('impair'))['in-packets'] === FLOWS)
    expect((await countersOf('impair'))['in-delayed']).toBeGreaterThan(FLOWS - 14)
    const { answers } = await client.change({
      op: 'ioctl',
      stream: 'tun0',
      command: 'impair',
      argument: { partition: true },
    })
    expect(answers).toMatchObject([{ in: { partition: true } }, { in: { partition: true } }])
    await client.impair('tun0', null)
    expect(await site.modules()).toEqual([])
  })

  it('the filter has its rules on all processors, and lists and traces their packets together', async () => {
    const commands = `table ip t {
      set seen { type inet_service; flags dynamic; }
      chain in { type filter hook input priority 0; udp dport 99 add @seen { udp sport } counter packets 1000 bytes 0 drop; }
    }`
    await request('POST', '/filter', { commands })
    const stop = new AbortController()
    const lines = site.client.follow<{ kind: string }>(
      'POST',
      '/filter/trace',
      { matches: 'udp dport 99' },
      stop.signal,
    )
    await lines.next()
    await site.send(99)
    for (let i = 0; i < FLOWS; i++) expect((await lines.next()).value).toMatchObject({ verdict: 'drop' })
    await lines.return(undefined)
    stop.abort()
    const elements = ({ rules }: FilterListing): string[] =>
      /elements = {([^}]*)}/.exec(rules)?.[1]?.match(/\d+/g) ?? []
    const listing = await request<FilterListing>('GET', '/filter')
    expect(listing.rules).toContain(`counter packets ${1_000 + FLOWS} `)
    expect(listing.counters['dropped-by-rule']).toBe(FLOWS)
    expect(elements(listing)).toHaveLength(FLOWS)
    await request('POST', '/filter', {
      commands: `delete element ip t seen { ${elements(listing).join(', ')} }`,
    })
    expect(elements(await request('GET', '/filter'))).toEqual([])
    await request('POST', '/filter', { commands: 'flush ruleset' })
  })

  const LIMIT = 'limit rate over 1/day burst 4 packets'
  it.each([LIMIT, `meter m { ip saddr ${LIMIT} }`])('"%s" is one for all processors', async limit => {
    const rule = `udp dport 97 ${limit} counter drop; udp dport 97 counter;`
    await request('POST', '/filter', {
      commands: `table ip t { chain in { type filter hook input priority 0; ${rule} }; }`,
    })
    const counts = async (): Promise<number[]> =>
      (await request<FilterListing>('GET', '/filter')).rules.match(/(?<=packets )\d+/g)!.map(Number)
    await site.send(97)
    await until(async () => (await counts()).reduce((sum, count) => sum + count) === FLOWS)
    // Two packets of the same moment may pay one token.
    expect([4, 5, 6]).toContain((await counts())[1])
    await request('POST', '/filter', { commands: 'flush ruleset' })
  })

  it('POST /config opens a link on all processors, or on none', async () => {
    const { client, file } = site
    const withLink = (options: object) => ({
      ...file,
      links: [
        ...file.links!,
        { ...file.links![0]!, name: 'tun1', addresses: [], kernel: {}, modules: [{ probe: options }] },
      ],
    })
    await client.change({ op: 'load', file: probeFile(1) })
    await expect(client.configure(withLink({ fails: 'open' }), [])).rejects.toThrow(
      'link tun1: not all threads',
    )
    expect(await site.stream('tun1')).toBeUndefined()
    await client.configure(withLink({}), [])
    expect((await site.stream('tun1')).processors).toEqual([0, 1])
    await client.configure(file, [])
  })

  it('a capture has the packets of both in the order of time, as tshark reads it', async ({ skip }) => {
    skip(noTshark, 'no tshark')
    const { client, folder } = site
    const [whole, ring] = [join(folder, 'whole.pcapng'), join(folder, 'ring.pcapng')]
    const filter = 'udp dst port 9'
    const { id } = await client.startCapture({ file: whole, filter })
    const counted = buffer(await client.capture({ filter, count: FLOWS + 3, snaplen: 64 }))
    await client.change({
      op: 'push',
      stream: 'tun0',
      module: 'capture',
      options: { file: ring, filter, ring: 5 },
    })
    for (let round = 0; round < 3; round++) await site.send(9, 100)
    await until(async () => (await countersOf('capture'))['seen'] === 3 * FLOWS)
    const first = site.write('first.pcapng', await counted)
    await client.change({ op: 'pop', stream: 'tun0' })
    expect(await client.stopCapture(id)).toMatchObject({
      seen: 3 * FLOWS,
      recorded: 3 * FLOWS,
      notRecorded: 0,
    })
    await until(async () => (await site.modules()).length === 0 && readFileSync(ring).length > 5 * 128)
    // tshark reads the sections of one file one after the other, and takes long to start.
    const all = site.write('all.pcapng', Buffer.concat([whole, first, ring].map(file => readFileSync(file))))
    const rows = fieldsOf(all, 'frame.section_number', 'frame.time_epoch', 'udp.srcport', 'frame.cap_len')
    const sections = ['1', '2', '3'].map(number => rows.filter(([section]) => section === number))
    expect(sections.map(({ length }) => length)).toEqual([3 * FLOWS, FLOWS + 3, 5])
    for (const times of sections.map(section => section.map(([, time]) => time!))) {
      expect(times).toEqual(times.toSorted())
      expect(Math.abs(Number(times[0]) - Date.now() / 1_000)).toBeLessThan(3_600)
    }
    expect(new Set(sections[0]!.map(([, , port]) => port)).size).toBe(FLOWS)
    expect(sections[1]![0]![3]).toBe('64')
  })

  it('a capture that cannot start leaves no module', async () => {
    await expect(site.client.startCapture({ file: '/nowhere/x.pcapng' })).rejects.toMatchObject({
      code: 'ERR_NOT_FOUND',
    })
    await expect(site.client.capture({ filter: 'no such words' })).rejects.toMatchObject({
      code: 'ERR_BAD_CONFIG',
    })
    await until(async () => (await site.modules()).length === 0)
  })

  it("a managed node's live change reaches all processors", async () => {
    const { node, file } = site
    const links = [{ ...file.links![0]!, modules: [probeFile(4)] }]
    const filter =
      'table ip t { chain in { type filter hook input priority 0; udp dport 98 counter drop; }; }'
    const config = checkNodeConfig({ ...file, links, filter, tcp: { synBacklog: 77 } })
    await applyLive(node, node['parts'], config, changedKeys(FEATURES, node.config, config).live)
    expect(await site.modules()).toEqual(['probe'])
    const { answers } = await site.client.change({ op: 'ioctl', stream: 'tcp', command: 'tcp.settings' })
    expect(answers).toMatchObject([{ synBacklog: 77 }, { synBacklog: 77 }])
    await site.send(98)
    await until(async () =>
      (await request<FilterListing>('GET', '/filter')).rules.includes(`packets ${FLOWS} `),
    )
  })
})

it.skipIf(reason !== '')(
  titleWithSkipReason('each processor checks signatures, and the audit log has a load once', reason),
  async () => {
    const site = new ProcessorsSite(shim as Shim)
    const key = newSigningKey()
    const trust = new TestAuthority().files(site.folder, 'n1')
    await site.start({ trust, audit: { directory: 'audit' }, modules: { trusted: [publicKeyWord(key)] } })
    onTestFinished(async () => void (await site.close()))
    const file = site.write('probe.mjs', probeSource(1))
    await expect(site.node.loadModules(file)).rejects.toMatchObject({ code: 'ERR_ACCESS' })
    site.write(
      'probe.mjs.minisig',
      makeSignature(readFileSync(file), key, 'timestamp:1\tfile:probe.mjs', true),
    )
    await site.client.change({ op: 'load', file })
    await site.client.change({ op: 'push', stream: 'tun0', module: 'probe' })
    expect(await site.modules()).toEqual(['probe'])
    await site.node.close()
    const log = await site.run(`audit show ${site.folder}/audit`)
    expect(log.match(/code\.\w+/g)).toEqual(['code.verified', 'code.loaded'])
  },
)
