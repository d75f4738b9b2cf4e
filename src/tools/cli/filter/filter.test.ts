// @module-tag long
/** `putnext filter` on the nodes of a lab in this process, whose links are Ethernets. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { HANG_S, until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { parseLab } from '../../../entry/lab.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-filter-'))
const stop = new AbortController()
let ended: Promise<Said>

const LAB = `version: 1
name: f
mode: inproc
ethernet: true
nodes:
  a: {}
  r: { filter: router.nft }
  b: { services: { echo: true } }
links: [a -- r, r -- b]
`

const run = (line: string, signal?: AbortSignal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory },
    ...(signal === undefined ? {} : { signal }),
  })

function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text)
  return join(directory, name)
}

const ping = async (from: string, to: string): Promise<string> => {
  const { stdout, stderr } = await run(`ping f/${from} ${to} -c 1 --timeout ${HANG_S}s`)
  return / 1 received/.test(stdout)
    ? 'answered'
    : /forbids/.test(stdout + stderr)
      ? 'forbidden'
      : stdout + stderr
}

beforeAll(async () => {
  vi.stubEnv('PUTNEXT_STATE_DIR', directory)
  write(
    'router.nft',
    'table inet r { chain pass { type filter hook forward priority 0\n ct state established,related accept\n tcp dport 9 counter drop; }; }',
  )
  ended = run(`lab up ${write('lab.yaml', LAB)}`, stop.signal)
  await until(async () => (await ping('a', 'b')) === 'answered', 'the lab is up')
})
afterAll(async () => {
  stop.abort()
  await ended
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
})

const REJECT = 'icmp type echo-request reject with icmp admin-prohibited'

it('forward takes the packets for others, and input those for the router', async () => {
  expect((await run(`filter f/r insert forward ${REJECT}`)).stdout).toBe(
    `added: inet r pass ${REJECT} # handle 4\n`,
  )
  expect([await ping('a', 'b'), await ping('a', 'r'), await ping('r', 'b')]).toEqual([
    'forbidden',
    'answered',
    'answered',
  ])
  expect((await run('filter f/r delete 4')).stdout).toMatch(/^removed: /)
  expect(await ping('a', 'b')).toBe('answered')
})

it('works on a node without a filter, traces, and loads its own listing', async () => {
  expect((await run('filter f/b')).stdout).toBe('# no rules: every packet passes\n')
  await run(`filter f/b insert ${REJECT}`)
  let trace: Said | undefined
  void run('filter f/b trace -c 1 ip protocol icmp').then(output => (trace = output))
  await until(async () => (await ping('a', 'b')) === 'forbidden' && trace !== undefined, 'a packet is traced')
  expect(trace!.stdout).toMatch(
    new RegExp(
      `^reject: in \\S+ icmp .* echo-request, 84 bytes, new\n  inet filter input, handle 2: ${REJECT}\n$`,
    ),
  )
  const file = write('saved.nft', (await run('filter f/b list --handles')).stdout)
  await run('filter f/b flush')
  expect(await ping('a', 'b')).toBe('answered')
  expect((await run(`filter f/b load ${file}`)).stdout).toBe('done: the filter has 1 rule\n')
  expect(await ping('a', 'b')).toBe('forbidden')
  const wrong = await run(
    `filter f/b load ${write('nat.nft', 'flush ruleset\ntable ip n { chain c { masquerade; }; }')}`,
  )
  expect(wrong.stderr).toContain('nat.nft:2:24: "masquerade" is not supported')
  expect(await ping('a', 'b')).toBe('forbidden')
  await run('filter f/b flush')
})

it('works on the module of a link, among its frames', async () => {
  const status = JSON.parse((await run('node status f/b --json')).stdout) as {
    result: { links: { name: string; modules: string[] }[] }
  }
  const link = status.result.links.find(({ modules }) => modules.includes('ether'))!.name
  expect((await run(`filter f/b --link ${link}`)).stderr).toContain('has no module "filter"')
  expect((await run(`plumb f/b insert ${link} filter --below ether`)).stderr).toBe('')
  await run(`filter f/b add ${REJECT} --link ${link}`)
  expect(await ping('a', 'b')).toBe('forbidden')
  await run(`plumb f/b remove ${link} filter`)
  expect(await ping('a', 'b')).toBe('answered')
})

it('wrong rules in a node file or a lab file start nothing', async () => {
  const file = write(
    'n.yaml',
    'version: 1\nname: n\nfilter: |\n  table t {\n    chain c { snat to 10.0.0.1; }\n  }\n',
  )
  for (const flags of ['', ' --dry-run'])
    expect((await run(`node run ${file}${flags}`)).stderr).toContain('filter:2:13: "snat"')
  expect(() => parseLab('lab.yaml', LAB.replace('router.nft', '"table t { oops }"'))).toThrow(
    /lab.yaml:7.*filter:1:11: unexpected "oops"/s,
  )
})

it('notes a rule without a statement, and hints at the handle for deleting a rule', async () => {
  expect((await run('filter f/a add tcp dport 81')).stderr).toContain('has no effect')
  expect((await run('filter f/a add tcp dport 82 counter')).stderr).toBe('')
  expect(await run('filter f/a delete tcp dport 81')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('list --handles'),
  })
  await run('filter f/a flush')
})
