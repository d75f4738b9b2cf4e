/** What tshark makes of our calls and replies on the link, recorded by our module: RPC, and nothing malformed. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { RpcClient } from '../../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../../src/distributed/rpc/server/server.ts'
import { XdrOpaque } from '../../../src/distributed/rpc/xdr/index.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HeldMachine } from '../tcp/held-machine.ts'
import { KERNEL4, KERNEL6, lacking, ON_KERNEL, STACK4, STACK6, TcpSite } from '../tcp/site.ts'
import { EveryTypeV1Client } from './every-type-client.ts'
import { EveryTypePrograms, everyTypeService, numbered } from './every-type-peer.ts'
import { EVERY_TYPE } from './every-type-procedures.ts'
import { everyTypeV1Service, everyTypeV3Service } from './every-type-server.ts'
import { Color, type Everything } from './every-type-types.ts'
import { lackingXdrPeer } from './xdr-peer.ts'

const reason = [lacking('tshark'), lackingXdrPeer(), ON_KERNEL ? 'the capture is of our stack' : '']
  .filter(Boolean)
  .join(', ')

/** Of our server, and of the one in C. */
const OURS = 4_501
const THEIRS = 4_502
const FRAGMENT = 1_000

const VALUE: Everything = {
  a: -7,
  b: 7,
  c: -(2n ** 40n),
  size: 2 ** 40,
  f: 0.5,
  d: -0.25,
  flag: true,
  paint: Color.BLUE,
  title: 'a title',
  where: numbered(32),
  cookie: numbered(5),
  data: XdrOpaque.of(numbered(3_001)),
  triple: [1, 2, 3],
  tags: ['one', 'two'],
  root: { value: 1, left: { value: 2, left: null, right: null }, right: null },
  entries: [{ item: 'first' }, { item: 'second' }],
  outcome: { paint: Color.RED, why: 'why not' },
}

let programs: EveryTypePrograms
let onlyRpc: readonly string[]
let directory: string

/** Calls both ways over one transport and family, and their capture. @returns calls that the capture must show */
async function record(
  file: string,
  transport: 'tcp' | 'udp',
  family: 4 | 6,
  fragmentBytes: number,
): Promise<number> {
  // Without offload a capture has what is on the wire.
  // tshark does not find every record where a segment was sent again. So our clock stands, the kernel waits, and no queue overflows.
  const steady = { machine: new HeldMachine(), tcp: { delayedAckMs: 0 }, txqueuelen: 10_000 }
  const site = await TcpSite.open({ ...steady, capture: file, offload: 'off' })
  onTestFinished(() => site.close())
  site.makeKernelPatient()
  const host = { runtime: site.side.node!.runtime }
  const server = new RpcServer(host, { records: { fragmentBytes } })
  server.add(everyTypeV1Service(everyTypeService)).add(everyTypeV3Service({ etThree: () => 3 }))
  await server.listen({ port: OURS, transports: [transport] })
  const buffer = transport === 'tcp' ? String(fragmentBytes) : '60000'
  const stack = family === 4 ? STACK4 : STACK6
  for (const what of ['types', 'blobs', 'errors'])
    await site.run(programs.client, [transport, stack, String(OURS), buffer, what, 'host.example']).succeeds()
  const address = family === 4 ? KERNEL4 : KERNEL6
  await site.run(programs.server, [transport, address, String(THEIRS), buffer]).said(/ready/)
  const client = await RpcClient.connect(host, { address, port: THEIRS, transport })
  const calls = new EveryTypeV1Client(client)
  for (let i = 0; i < 5; i++) (await calls.echo(VALUE)).data.free()
  // Together, so that several records share a segment.
  await Promise.all(Array.from({ length: 20 }, (_, i) => calls.invert(i)))
  await calls.weak().catch(() => {})
  await calls.fail().catch(() => {})
  client.close()
  await server.close()
  await site.side.stopCapture()
  const served = server.describe().reduce((sum, { counters }) => sum + counters.calls, 0)
  // Beside the calls of procedures that are there: program, version and procedure that are not.
  return served + 3 + 5 + 20 + 2
}

/** Number of calls in each capture that has been made, by its file. */
const recorded = new Map<string, number>()

/** Records the calls unless another case has done so in the same way. Fragments exist only over TCP. */
async function captureOf(transport: 'tcp' | 'udp', family: 4 | 6, fragmentBytes = FRAGMENT) {
  const file = join(
    directory,
    `${transport}${family}-${transport === 'tcp' ? fragmentBytes : 'whole'}.pcapng`,
  )
  if (!recorded.has(file)) recorded.set(file, await record(file, transport, family, fragmentBytes))
  return { file, calls: recorded.get(file)! }
}

/** Else tshark takes a client for another protocol when its random port is one of that protocol's. */
const BY_CONTENT = ['udp', 'tcp'].flatMap(name => ['-o', `${name}.try_heuristic_first:TRUE`])

/** Options that leave the guessing to RPC. A random xid may look like another protocol, such as RTCP, which then takes the next calls too. */
function withoutOtherGuesses(): string[] {
  const { stdout } = spawnSync('tshark', ['-G', 'heuristic-decodes'], { encoding: 'utf8' })
  const guessing = [...stdout.matchAll(/^(?:udp|tcp)\t(?!rpc\t)(\S+)\tT/gm)]
  expect(guessing.length).toBeGreaterThan(0)
  return guessing.flatMap(([, name]) => ['--disable-protocol', name!])
}

/** @returns the lines of tshark's answer */
function tshark(file: string, ...args: readonly string[]): string[] {
  const { stdout, stderr } = spawnSync('tshark', ['-n', '-r', file, ...BY_CONTENT, ...onlyRpc, ...args], {
    encoding: 'utf8',
    maxBuffer: 256 * 1024 * 1024,
  })
  expect(stderr).not.toMatch(/lua|error/i)
  return stdout.split('\n').filter(line => line !== '')
}

/** Wireshark's own dissector takes what has the looks of RPC, whatever its program. */
const AS_RPC = ['-o', 'rpc.dissect_unknown_programs:TRUE', '-Y']

const FIELDS = ['rpc.msgtyp', 'rpc.program', 'rpc.state_accept', 'rpc.state_auth'] as const

/** @returns how often a field has a value: a segment may carry several messages */
function counted(file: string): (field: (typeof FIELDS)[number], value: string) => number {
  const lines = tshark(file, ...AS_RPC, 'rpc', '-T', 'fields', ...FIELDS.flatMap(field => ['-e', field]))
  return (field, value) =>
    lines.flatMap(line => line.split('\t')[FIELDS.indexOf(field)]!.split(',')).filter(each => each === value)
      .length
}

const WAYS = [
  ['tcp', 4],
  ['tcp', 6],
  ['udp', 4],
  ['udp', 6],
] as const

describe.skipIf(reason !== '')(titleWithSkipReason('RPC in a capture, as tshark sees it', reason), () => {
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-rpc-capture-'))
    programs = new EveryTypePrograms()
    onlyRpc = withoutOtherGuesses()
  })
  afterAll(() => {
    programs?.close()
    rmSync(directory, { recursive: true, force: true })
  })

  it.each(WAYS)(
    '%s over IPv%d: every call and reply is RPC, nothing is malformed',
    async (transport, family) => {
      const { file, calls } = await captureOf(transport, family)
      expect(tshark(file, ...AS_RPC, '_ws.malformed || _ws.expert.severity == error')).toEqual([])
      const count = counted(file)
      expect({ calls: count('rpc.msgtyp', '0'), replies: count('rpc.msgtyp', '1') }).toEqual({
        calls,
        replies: calls,
      })
      expect(count('rpc.program', String(EVERY_TYPE))).toBeGreaterThan(calls)
      // RFC 5531 §9: PROG_UNAVAIL, PROG_MISMATCH, PROC_UNAVAIL, GARBAGE_ARGS, and SYSTEM_ERR from either server.
      expect([1, 2, 3, 4, 5].map(status => count('rpc.state_accept', String(status)))).toEqual([
        1, 1, 1, 1, 2,
      ])
      expect(count('rpc.state_auth', '5')).toBe(2)
    },
  )

  it('records of ours in several fragments are put together', async () => {
    const { file } = await captureOf('tcp', 4)
    const ours = tshark(file, ...AS_RPC, `rpc.fragment && tcp.srcport == ${OURS}`)
    // Of 1,000 bytes and more.
    expect(ours.length).toBe(5)
  })

  it.each([...WAYS.map(way => [...way, 2 ** 21] as const), ['tcp', 4, FRAGMENT]] as const)(
    '%s over IPv%d: the dissector that rpcgen makes shows procedures and values, fragments of %d bytes',
    async (transport, family, fragmentBytes) => {
      const { file } = await captureOf(transport, family, fragmentBytes)
      const lua = join(import.meta.dirname, 'every-type.lua')
      const shown = tshark(file, '-X', `lua_script:${lua}`, '-V', '-O', 'putnext_every_type').map(line =>
        line.trim(),
      )
      for (const line of [
        'Procedure: ET_ECHO',
        'Procedure: ET_INVERT',
        'c: -1099511627776',
        'title: a title',
        'data: 3001 bytes',
        'item: second',
        'why: why not',
        'size: 4000000000',
        'unit: cubit',
        'known: FALSE',
        'total: 18446744073709551615',
      ])
        expect(shown).toContain(line)
      if (transport === 'tcp') expect(shown).toContain('result: 1048576 bytes')
      // Of the call that is meant to be garbage.
      expect(shown.filter(line => line.startsWith('[Expert Info (Error'))).toEqual([
        '[Expert Info (Error/Malformed): the message ends here]',
      ])
    },
  )
})
