/** `etcdctl` on a store that three nodes have, and on three members of etcd: they say the same, and any of them may die. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'
import { clientOf, EtcdTrio, peerOf } from './etcd-trio.ts'
import { complaintOf } from './etcdctl.ts'

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (existsSync(MAIN) ? '' : 'dist is not built') ||
  (findProgram(['etcdctl']) === null ? 'there is no etcdctl' : '') ||
  (findProgram(['etcd']) === null ? 'there is no etcd' : '')

const LAB = `version: 1
name: members
mode: netns
defaults: { node: { services: { store: { directory: data, replicated: true, electionMs: 1000 }, etcd: true } } }
nodes: { n1, n2, n3, n4, host: { kind: linux, services: [] } }
links: [n1 -- n2, n2 -- n3, n3 -- n1, n4 -- n1, n4 -- n2, n4 -- n3, host -- n1, host -- n2, host -- n3, host -- n4]
`
const ALL = [1, 2, 3]
const WITH_LEADER = fileURLToPath(new URL('with-leader.mjs', import.meta.url))
/** That it begins, and how many of them want a leader. */
const STREAMS = 4
const WANTING = 2

interface Side {
  /** Where member 1, 2, 3 or 4 answers clients, and the others. */
  readonly client: (member: number) => string
  readonly peer: (member: number) => string
}
const OURS: Side = {
  client: member => `10.77.${member}.2:2379`,
  peer: member => `http://10.77.${member}.2:7379`,
}
const THEIRS: Side = { client: clientOf, peer: peerOf }

/** M1 to M4 are the numbers of the members, PEER1 to PEER4 where they reach each other. */
const linesOf = (text: string): string[] =>
  text
    .trim()
    .split('\n')
    .map(line => line.trim())

/** While all are there, and M1 leads. */
const THREE = linesOf(`
  put a 1
  member list
  member list -w json
  endpoint status
  endpoint status --cluster
  endpoint status -w json
  endpoint health
  endpoint health --cluster
  endpoint hashkv
  endpoint hashkv --cluster
  move-leader M2
  endpoint status --cluster
  move-leader 1234
  move-leader
  member update M3 --peer-urls=PEER3
  member update 1234 --peer-urls=PEER3
  member promote M3
  member add n3 --peer-urls=PEER3
  member add n4
  member add n4 --peer-urls=nonsense
  member remove 1234
  get a --consistency=s
  member add n4 --peer-urls=PEER4`)

/** When the fourth has started. */
const FOUR = linesOf(`
  member list
  endpoint status --cluster
  endpoint hashkv --cluster
  member remove M4
  member list`)

/** When two of three are dead. */
const ONE = linesOf(`
  get a --consistency=s
  get a --command-timeout=1s
  put a 2 --command-timeout=1s
  endpoint health --command-timeout=1s
  endpoint status
  member list`)

describe.skipIf(reason !== '')(titleWithSkipReason('etcdctl and three nodes', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-members-'))
  const env = { ...readerEnvironment(directory), ETCDCTL_API: '3' }
  let etcd: EtcdTrio
  const putnext = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [MAIN, ...words], {
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    })

  const within = (
    side: Side,
    members: readonly number[],
    words: readonly string[],
    seconds = '20',
  ): string[] => [
    ...['netns', 'exec', 'members-host', 'timeout', seconds, 'etcdctl'],
    `--endpoints=${members.map(side.client).join()}`,
    ...words,
  ]

  /** Starts a program that goes on by itself. */
  function begin(program: string, words: readonly string[]): { readonly child: ChildProcess; said: string } {
    const child = spawn(program, words, { env })
    const begun = { child, said: '' }
    for (const from of [child.stdout, child.stderr])
      from.on('data', chunk => {
        begun.said += String(chunk)
      })
    return begun
  }

  /** @param members - whose interface it may ask */
  const etcdctl = (members: readonly number[], ...words: readonly string[]): string =>
    execFileSync('ip', within(OURS, members, words), { env, encoding: 'utf8' })

  /** The number of each member, by its name here. */
  const numbers = new Map<Side, ReadonlyMap<string, string>>()
  function learnNumbers(): void {
    for (const side of [OURS, THEIRS]) {
      const { stdout } = spawnSync('ip', within(side, ALL, ['member', 'list']), { env, encoding: 'utf8' })
      const found = Array.from(
        stdout.matchAll(/^(\w+), \w+, n(\d)/gm),
        ([, id, n]) => [`M${n}`, id!] as const,
      )
      numbers.set(side, new Map(found))
    }
  }

  /** What a command says on both outputs, without what differs from cluster to cluster; and how it ends. */
  function say(side: Side, line: string, members: readonly number[] = ALL): string {
    const known = numbers.get(side)!
    const words = line
      .replace(/PEER(\d)/g, (_, member: string) => side.peer(Number(member)))
      .replace(/M\d/g, name => known.get(name) ?? name)
      .split(' ')
    const { stdout, stderr, status } = spawnSync('ip', within(side, members, words), {
      env,
      encoding: 'utf8',
    })
    let text = [stdout, ...stderr.split('\n').map(complaintOf), `exit ${status}`].join('\n')
    for (const [name, id] of known)
      text = text.replaceAll(id, name).replaceAll(BigInt(`0x${id}`).toString(), name)
    for (const member of [1, 2, 3, 4])
      text = text
        .replaceAll(side.peer(member), `PEER${member}`)
        .replaceAll(side.client(member), `CLIENT${member}`)
    const plain = text
      // Debian's etcd is older than the one whose interface we have.
      .replace(/(?<=[ "])3\.[45]\.\d+(?=[,"])/g, 'VERSION')
      // etcdctl pads a random number that has fewer than 16 digits.
      .replace(/(?<=Member|[Cc]luster) {2,}/g, ' ')
      .replace(/took = [\d.]+[nµm]?s/g, 'took')
      // As the server or the client was faster.
      .replace(/rpc error: code = \w+ desc = context deadline exceeded/g, 'context deadline exceeded')
      .replace(/\d+(\.\d+)? [kM]?B, /g, 'SIZE, ')
      .replace(/(true|false), false, \d+, \d+, \d+,/g, '$1, false, N, N, N,')
      .replace(
        /("(?:cluster_id|raft_term|raftIndex|raftTerm|raftAppliedIndex|dbSize|dbSizeInUse)"):\d+/g,
        '$1:N',
      )
      .replace(/(cluster|Member) +[\da-f]{12,16}/g, '$1 ID')
      .replace(/CLUSTER="(.*)"/g, (_, all: string) => all.split(',').sort().join())
      // Whoever was asked.
      .replace(/("member_id"):M\d(?=.*"members")/g, '$1')
    // Members have no order of their own.
    const parts = plain.split(/\n|(?<=\}),(?=\{)/)
    return [...new Set(parts)].sort().join('\n')
  }

  const leaderOf = (side: Side, members: readonly number[]): number => {
    const words = within(side, members, ['endpoint', 'status'])
    const { stdout } = spawnSync('ip', words, { env, encoding: 'utf8' })
    const place = /^(\S+), \w+, [\d.]+, [^,]+, true/m.exec(stdout)?.[1]
    return members.find(member => side.client(member) === place) ?? 0
  }

  beforeAll(async () => {
    writeFileSync(join(directory, 'members.yaml'), LAB)
    putnext('lab', 'up', join(directory, 'members.yaml'))
    putnext('cluster', 'found', 'n1', 'n2', 'n3')
    etcd = new EtcdTrio('members-host', directory)
    await until(() => leaderOf(THEIRS, ALL) > 0, 'a leader of etcd')
  })
  afterAll(async () => {
    await etcd?.close()
    spawnSync(process.execPath, [MAIN, 'lab', 'down', 'members'], { env, stdio: 'ignore' })
    rmSync(directory, { recursive: true, force: true })
  })

  const compare = (lines: readonly string[], members?: readonly number[]): void => {
    for (const line of lines) expect.soft(say(OURS, line, members), line).toBe(say(THEIRS, line, members))
  }

  it('the members, and who leads', async () => {
    learnNumbers()
    for (const side of [OURS, THEIRS]) say(side, 'move-leader M1')
    // It changes no members until all have been there for some seconds.
    const add = 'member add n3 --peer-urls=PEER3'
    await until(() => !say(THEIRS, add).includes('unhealthy cluster'), 'an etcd that takes members')
    compare(THREE)
    etcd.start(4, [1, 2, 3, 4], 'existing')
    await until(() => say(THEIRS, 'member list').includes('started, n4'), 'the fourth member')
    learnNumbers()
    compare(FOUR)
  })

  it('"cluster members" shows the IDs of etcdctl, and "cluster transfer" takes them', () => {
    const { members } = JSON.parse(putnext('cluster', 'members', 'n1', '--json')).result as {
      members: { id: string; name: string }[]
    }
    const known = numbers.get(OURS)!
    for (const { id, name } of members) expect(id).toBe(known.get(name.replace('n', 'M')))
    expect(putnext('cluster', 'transfer', 'n1', known.get('M3')!)).toMatch(/^n3 .* leads$/m)
  })

  it('the leader is killed: nothing is lost, and a change waits for the next one', () => {
    const leader = leaderOf(OURS, ALL)
    const left = ALL.filter(member => member !== leader)
    putnext('lab', 'fault', 'kill', `n${leader}`)
    for (const member of left) expect(etcdctl([member], 'put', `k${member}`, 'after')).toBe('OK\n')
    for (const member of left)
      expect(etcdctl([member], 'get', '--prefix', '', '--keys-only').split('\n').filter(Boolean)).toEqual([
        'a',
        ...left.map(one => `k${one}`),
      ])
    expect(etcdctl(left, 'lease', 'grant', '20')).toContain('granted with TTL(20s)')
    expect(etcdctl(left, 'lock', 'x', 'echo', 'locked')).toBe('locked\n')
    putnext('lab', 'fault', 'start', `n${leader}`)
  })

  it('a watch goes on when its member leads no more', async () => {
    learnNumbers()
    const leader = leaderOf(OURS, ALL)
    const watch = begin('ip', within(OURS, [leader], ['watch', 'w'], '120'))
    // Until it has begun, it may miss what happens.
    await until(() => {
      etcdctl([leader], 'put', 'w', 'before')
      return watch.said.includes('before')
    }, 'the watch')
    etcdctl([leader], 'move-leader', numbers.get(OURS)!.get(`M${ALL.find(one => one !== leader)}`)!)
    etcdctl(ALL, 'put', 'w', 'after')
    await until(() => watch.said.includes('after'), 'the change')
    expect(watch.said).not.toContain('canceled')
    watch.child.kill()
  })

  it('one of three is left: streams that want a leader end, and so do calls', async () => {
    const watches = [OURS, THEIRS].map(side => begin('ip', within(side, [1], ['watch', 'w'], '120')))
    const clients = [OURS, THEIRS].map(side => {
      const words = ['netns', 'exec', 'members-host', process.execPath, WITH_LEADER, side.client(1)]
      return begin('ip', words)
    })
    for (const { child } of clients) child.stdin!.write('open\n')
    await until(() => clients.every(({ said }) => said.split('begun').length > STREAMS), 'streams')
    for (const member of [2, 3]) {
      putnext('lab', 'fault', 'kill', `n${member}`)
      await etcd.kill(member)
    }
    await until(() => say(OURS, 'endpoint status', [1]).includes('no leader'), 'no leader of ours')
    await until(() => say(THEIRS, 'endpoint status', [1]).includes('no leader'), 'no leader of etcd')
    const ended = (said: string): number => said.split('UNAVAILABLE').length - 1
    await until(() => clients.every(({ said }) => ended(said) >= WANTING), 'the end of streams')
    for (const { child } of clients) child.stdin!.write('ask\n')
    await until(() => clients.every(({ said }) => said.includes('asked')), 'answers')
    const [ours, theirs] = clients.map(({ said }) => said.split('\n').sort())
    expect(ours).toEqual(theirs)
    expect(ours).toContain('watch, hasleader true: UNAVAILABLE etcdserver: no leader')
    const canceled = 'watch was canceled (etcdserver: no leader)'
    await until(() => watches.every(({ said }) => said.includes(canceled)), 'the end of watches')
    for (const { child } of clients) child.kill()
    compare(ONE, [1])
  })
})
