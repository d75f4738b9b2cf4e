// @module-tag long
/** The usual mistakes of a new user lead to the right command, key or argument. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runLine, type Said } from '../../../test/support/cli/run-line.ts'
import { HAS_LAYER } from '../../../test/support/layer.ts'
import { COMMANDS, GROUPS } from '../../entry/commands.ts'
import { FEATURES } from '../../entry/features.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { packagePath } from '../../stack/host/package-path.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { IMPAIR_KEYS } from '../../stack/module/impair/impair-keys.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { parseArguments, resolveCommand } from './parse.ts'
import { packageVersion } from './program.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-hints-'))
afterAll(() => rmSync(folder, { recursive: true }))

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

mkdirSync(join(folder, 'state'))
// A file with this name counts as a running node, until a command connects to it.
file('state/n1.sock', '')
const env = { PUTNEXT_STATE_DIR: join(folder, 'state'), PATH: dirname(process.execPath) }

const run = (line: string): Promise<Said> => runLine({ commands: COMMANDS, groups: GROUPS }, line, { env })

async function expectUsageHint(line: string, hint: string): Promise<void> {
  expect(await run(line)).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining(hint) })
}

/** A state directory in which the lab "first" seems to run in namespaces, beside the single node "solo". */
const withLab = { ...env, PUTNEXT_STATE_DIR: join(folder, 'with-lab') }
mkdirSync(join(folder, 'with-lab/first'), { recursive: true })
writeFileSync(new LabDirectory('first', withLab.PUTNEXT_STATE_DIR).journal, '')
const NODES = [
  { name: 'server', kind: 'stack', services: {} },
  { name: 'client', kind: 'linux', services: {} },
]
file('with-lab/first/lab.json', JSON.stringify({ name: 'first', mode: 'netns', nodes: NODES, links: [] }))
for (const name of ['first/server', 'solo']) file(`with-lab/${name}.sock`, '')

/** The hint must end with this line, and the line must parse. */
async function expectAdvice(line: string, advised: string, where = withLab): Promise<void> {
  const { code, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: where })
  expect(code).not.toBe(0)
  expect(/hint: .*: putnext (.*)\n$/.exec(stderr)?.[1], stderr).toBe(advised)
  const words = advised.match(/'[^']*'|\S+/g)!.map(word => word.replaceAll("'", ''))
  const resolved = resolveCommand(words, COMMANDS, GROUPS)
  if (resolved.kind !== 'command') throw new Error(`"${advised}" names no command`)
  parseArguments(resolved.args, resolved.command)
}

it.each([
  [49, '', /^(?!.*share-processes)/s],
  [50, '', /50 stacks get a process each; with --share-processes they start faster/],
  [50, ' --share-processes', /^(?!.*share-processes)/s],
])('advice on shared processes for %i stacks with "lab up%s"', async (count, flags, advice) => {
  const names = Array.from({ length: count }, (_, at) => `n${at + 1}`)
  const nodes = Object.fromEntries(names.map(name => [name, {}]))
  const lab = { version: 1, name: 'many', nodes, links: [{ segment: 's', members: names }] }
  const { code, stderr } = await run(`lab up --dry-run ${file('many.yaml', JSON.stringify(lab))}${flags}`)
  expect([code, stderr]).toEqual([0, expect.stringMatching(advice)])
})

it.each([
  ['--share-processes --mode sim', '--share-processes has no effect in mode sim'],
  ['--seconds 1 --mode inproc', '--seconds has no effect in mode inproc'],
  ['--play', 'has no events to play'],
])('"lab up %s" is refused', async (flags, text) => {
  const lab = file('idle.yaml', '{version: 1, name: idle, nodes: {a: {}}}')
  const output = await run(`lab up --dry-run ${lab} ${flags}`)
  expect(output).toMatchObject({ code: 2, stderr: expect.stringContaining(text) })
})

it.each(['lab up --dry-run', 'lab up', 'lab sweep --seeds 1 -o build/refused-sweep', 'view', 'sim run'])(
  '"%s" refuses a key that cannot act, with its line',
  async command => {
    const text = 'version: 1\nname: idle\nmode: sim\nnodes: {a: {processors: 2}}\n'
    const { code, stderr } = await run(`${command} ${file('idle.yaml', text)}`)
    expect([code, stderr]).toEqual([
      78,
      expect.stringMatching(/idle.yaml:4:\d+: nodes.a.processors: .*netns/),
    ])
  },
)

describe('the commands of other tools', () => {
  it('"version" is "--version", and "lab help" is "lab --help"', async () => {
    expect(await run('version')).toMatchObject({ code: 0, stdout: `${packageVersion()}\n` })
    expect(await run('version --json')).toEqual(await run('--version --json'))
    expect(await run('lab help')).toEqual(await run('lab --help'))
    expect(await run('lab help up')).toEqual(await run('lab up --help'))
  })

  it.each([
    ['up', 'did you mean "lab up" or "node run"?'],
    ['status', 'did you mean "lab status" or "node status"?'],
    ['init', 'did you mean "lab new" or "module new"?'],
    ['sweep', 'did you mean "lab sweep"?'],
    ['graph', 'did you mean "lab draw"?'],
    ['tcpdump', 'did you mean "capture"?'],
    ['lba', 'did you mean "lab"?'],
    ['pair.yaml', '"putnext lab up pair.yaml"'],
    ['lab pair.yaml', '"putnext lab up pair.yaml"'],
    ['frobnicate', 'hint: "putnext --help" lists'],
    ['lab init', '"lab new"?'],
    ['lab deploy', '"lab up"?'],
    ['lab start', '"lab up"?'],
    ['lab destroy', '"lab down"?'],
    ['lab rm', '"lab down"?'],
    ['lab ls', '"lab status"?'],
    ['lab view', '"view"?'],
    ['node start', '"node run"?'],
    ['node down', '"node stop"?'],
    ['module create', '"module new"?'],
    ['plumb n1 ls', '"show"?'],
    ['route n1 del', '"remove"?'],
    ['filter n1 rm', '"delete"?'],
    ['lab fault impair a--b --latency 1ms', '"--delay"?'],
    ['lab fault impair a--b --packet-loss 1%', '"--loss"?'],
  ])('%s', expectUsageHint)

  it.skipIf(!HAS_LAYER).each([
    ['cluster init', '"cluster found"?'],
    ['cluster create', '"cluster found"?'],
    ['cluster ls', '"cluster members"?'],
    ['kv set', '"kv put"?'],
    ['kv rm', '"kv remove"?'],
    ['job stop', '"job cancel"?'],
    ['upgrade rollback', '"upgrade undo"?'],
  ])(titleWithSkipReason('%s', HAS_LAYER ? '' : 'no distributed layer'), expectUsageHint)
})

describe('a command line without its node', () => {
  it.each([
    ['ping 10.77.1.2', 'ping NODE 10.77.1.2'],
    ['ping -c 3 fd00::1', 'ping -c 3 NODE fd00::1'],
    ['curl example.org', 'curl NODE example.org'],
    ['nc -l 8080', 'nc -l NODE 8080'],
    ['nc 10.77.1.2 80', 'nc NODE 10.77.1.2 80'],
    ['serve .', 'serve NODE .'],
    ['plumb push tun0 impair', 'plumb NODE push tun0 impair'],
    ['plumb modules', 'plumb NODE modules'],
    ['route get 10.0.0.1', 'route NODE get 10.0.0.1'],
    ['run node app.js', 'run NODE -- node app.js'],
  ])('%s', async (line, corrected) => {
    const { code, stderr } = await run(line)
    expect(code).not.toBe(0)
    expect(stderr).toContain(`hint: name the node first: putnext ${corrected} (running: n1)`)
    expect(stderr).not.toMatch(/(?<!NODE) is missing/)
  })

  it.each([
    ['ping n1', 'ADDRESS is missing'],
    ['ping n2', '"n2" was read as NODE'],
    ['ping web.1 10.0.0.1', 'no node named "web.1"'],
    ['plumb n2 show', 'no node named "n2"'],
    ['run n1 node app.js', 'putnext run n1 -- node app.js'],
  ])('%s has its node', async (line, text) => {
    const { stderr } = await run(line)
    expect(stderr).toContain(text)
    expect(stderr).not.toContain('name the node first')
  })
})

describe('a node in the wrong place', () => {
  it.each([
    ['plumb push server eth0 mtu.mjs', 'plumb server push eth0 mtu.mjs'],
    ['plumb push first/server eth0 impair loss=1%', 'plumb first/server push eth0 impair loss=1%'],
    ['plumb push sever eth0 mtu.mjs', 'plumb sever push eth0 mtu.mjs'],
    ['plumb push eth0 mtu.mjs server', 'plumb server push eth0 mtu.mjs'],
    ['route add client 10.9.0.0/16 --via server', 'route client add 10.9.0.0/16 --via server'],
    ['route get client server', 'route client get server'],
    ['filter add server tcp dport 80 reject', 'filter server add tcp dport 80 reject'],
    ['ping 10.77.1.1 server', 'ping server 10.77.1.1'],
    ['nc 10.77.1.1 80 server', 'nc server 10.77.1.1 80'],
    ['lab first down', 'lab down first'],
    ['node solo stop', 'node stop solo'],
  ])('%s', (line, advised) => expectAdvice(line, advised))

  const withAction = COMMANDS.filter(
    ({ arguments: [first, second] = [] }) => first?.name === 'NODE' && second?.values,
  )
  it.each(withAction.map(command => [command.name, command] as const))(
    '%s ACTION NODE',
    async (name, command) => {
      const [action] = await command.arguments![1]!.values!(FEATURES)
      await expectAdvice(`${name} ${action} solo`, `${name} solo ${action}`)
    },
  )

  it('a destination is not taken for the node', async () => {
    expect((await run('route get n1')).stderr).toContain('putnext route NODE get n1')
  })

  it('if no node runs, the hint does not guess which word is the node', async () => {
    const idle = { PUTNEXT_STATE_DIR: join(folder, 'none') }
    const { stderr } = await runLine(
      { commands: COMMANDS, groups: GROUPS },
      'plumb push server eth0 mtu.mjs',
      { env: idle },
    )
    expect(stderr).toContain('putnext plumb NODE push ... (no node is running)')
  })
})

describe('a file for a command that does not start it', () => {
  const lab = file('first.yaml', 'version: 1\nname: first\nnodes:\n  a:\n')
  const inBraces = file('braces.yaml', '{ version: 1, name: first,\n  nodes: { a } }')
  const node = file('solo.yaml', '# One of two nodes: a\nversion: 1\nname: solo\n')

  it.each(['', 'run', 'exec', 'lab exec', 'up', 'start', 'lab', 'lab run', 'lab start', 'node', 'node up'])(
    '"%s FILE"',
    async command => {
      for (const path of [lab, inBraces]) await expectAdvice(`${command} ${path}`, `lab up ${path}`)
      await expectAdvice(`${command} ${node}`, `node run ${node}`)
    },
  )

  it('"run FILE -- PROGRAM" and "sim FILE"', async () => {
    await expectAdvice(`run ${lab} -- node app.js`, `lab up ${lab}`)
    await expectAdvice(`sim ${lab}`, `sim run ${lab}`)
  })
})

describe('the words of the field', () => {
  it.each([
    ['netem', '"lab fault" or "exec"?'],
    ['iptables', '"filter"?'],
    ['wireguard', '"wg"?'],
    ['ssh', '"lab exec"'],
    ['ps', '"lab status" or "node status"?'],
    ['stop', '"lab down" or "node stop"?'],
    ['http', '"curl" or "serve"?'],
    ['benchmark', '"bench"?'],
  ])('%s', expectUsageHint)

  it.skipIf(!HAS_LAYER).each([
    ['raft', '"cluster found" or "cluster members"? See docs/distributed/cluster.md'],
    ['dns', '"name"? See docs/distributed/cluster-services.md#service-discovery'],
    ['NFS', '"fs"? See'],
    ['etcd', '"kv"?'],
    ['store', '"kv"?'],
  ])(titleWithSkipReason('%s', HAS_LAYER ? '' : 'no distributed layer'), expectUsageHint)

  it('each leads to its command, which no other hides, and to a page that exists', async () => {
    for (const { name, knownAs, groupKnownAs, guide } of COMMANDS) {
      for (const word of knownAs?.split(' ') ?? []) await expectUsageHint(word, `"${name}"`)
      for (const word of groupKnownAs?.split(' ') ?? [])
        await expectUsageHint(word, `"${name.split(' ')[0]}"`)
      if (guide === undefined) continue
      const [page, anchor] = guide.split('#')
      const headings = readFileSync(packagePath(page!), 'utf8').toLowerCase().replaceAll(' ', '-')
      expect(headings).toContain(anchor === undefined ? '#' : `#-${anchor}\n`)
    }
  })

  it.skipIf(!HAS_LAYER)(
    titleWithSkipReason(
      'the subject of a benchmark does not lead to it',
      HAS_LAYER ? '' : 'no distributed layer',
    ),
    async () => {
      const led: string[] = []
      for (const word of COMMANDS.flatMap(({ name }) => /^bench (.*)/.exec(name)?.[1] ?? []))
        if ((await run(`${word} --help`)).stderr.includes('"bench ')) led.push(word)
      // No other command has these subjects.
      expect(led.sort()).toEqual(['compare', 'processors', 'report'])
    },
  )
})

describe('the words of exec', () => {
  it.each([
    ['exec client -- ping server', 'lab exec client -- ping server'],
    ['exec first/client -- ping -c 1 server', 'lab exec first/client -- ping -c 1 server'],
    ['exec client ping -c 1 server', 'lab exec client -- ping -c 1 server'],
    ['exec client', 'lab exec client'],
    ['exec other/stopped -- ping', 'lab exec other/stopped -- ping'],
    ['exec solo -- curl x', 'exec --node solo -- curl x'],
    ['exec --list server -- curl x', 'exec --list --node server -- curl x'],
    ['exec node -- app.js', 'exec -- node app.js'],
    ['run client -- ping server', 'lab exec client -- ping server'],
    ['exec --delay 100ms', 'exec --impair delay=100ms -- PROGRAM'],
    [
      'exec --delay=100ms --loss 1% -- curl --rate 2/s x',
      "exec --impair 'delay=100ms loss=1%' -- curl --rate 2/s x",
    ],
    ['exec --list --latency 1ms curl --rate 2/s x', 'exec --impair delay=1ms --list -- curl --rate 2/s x'],
    ['exec --impair slow-4g --loss-burst 3 -- true', "exec --impair 'slow-4g lossBurst=3' -- true"],
    ['plumb solo push eth0 impair --delay 1ms', 'plumb solo push eth0 impair delay=1ms'],
  ])('%s', (line, advised) => expectAdvice(line, advised))

  it('every key of an impairment, as a flag of every command with --impair', async () => {
    for (const { name, options = {} } of COMMANDS.filter(({ options }) => options?.['impair']))
      for (const [key, { value }] of Object.entries(IMPAIR_KEYS).filter(([key]) => !(key in options))) {
        const [given, set] = value === null ? ['', 'true'] : ['1', '1']
        await expectAdvice(`${name} --${key} ${given} -- true`, `${name} --impair ${key}=${set} -- true`)
      }
  })

  it.each([
    ['exec curl -s x', 'write: putnext exec -- curl -s x'],
    ['exec --list ls -w 80', 'write: putnext exec --list -- ls -w 80'],
    ['exec --impair delay=150ms loss=2% -- true', 'hint: put quotes around'],
  ])('%s', expectUsageHint)
})

describe('the keys of other tools', () => {
  const labWith = (link: string): string =>
    file('keys.yaml', `version: 1\nname: l\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], ${link}}]\n`)

  it.each([
    ['latency', 'delay'],
    ['bandwidth', 'rate'],
    ['drop', 'loss'],
    ['packet_loss', 'loss'],
  ])('%s is %s', async (key, ours) => {
    const hint = `did you mean "${ours}"?`
    expect((await run(`lab up --dry-run ${labWith(`impair: {${key}: 1}`)}`)).stderr).toContain(hint)
    expect((await run(`lab up --dry-run ${labWith(`${key}: 1`)}`)).stderr).toContain(
      `"impair: {${ours}: ...}"`,
    )
    expect(() => parseImpairOptions({ [key]: '1' })).toThrow(expect.objectContaining({ hint }))
  })
})

describe('a file of the other kind', () => {
  const node = file('n1.yaml', 'version: 1\nname: n1\nlinks: [{name: w0, driver: wire, wire: w}]\n')
  const advice = (path: string): string =>
    `${path}:1:1: this is a node file, not a lab file; start it with: putnext node run ${path}\n`

  it.each([
    'lab up',
    'lab down',
    'lab status',
    'lab ping',
    'lab draw',
    `lab sweep --set a=1,2 -o ${join(folder, 'results')}`,
    `lab record -o ${join(folder, 'out.jsonl')}`,
    'view',
    ...(HAS_LAYER ? ['sim run', 'election'] : []),
  ])('%s refuses a node file', async command => {
    const { code, stderr } = await run(`${command} ${node}`)
    expect([code, stderr.replace(/^putnext: (with a=1: )?/, '')]).toEqual([78, advice(node)])
  })

  it('a node file without links is recognised by its other keys, but an unfinished lab file is not', async () => {
    const services = file('n2.yaml', 'version: 1\nname: n2\nservices: [echo]\n')
    expect((await run(`lab up ${services}`)).stderr).toBe(`putnext: ${advice(services)}`)
    const unfinished = file('new.yaml', 'version: 1\nname: l\nlinks: [a -- b]\n')
    expect((await run(`lab up ${unfinished}`)).stderr).toContain('nodes is missing')
  })

  it('node run refuses a lab file', async () => {
    const lab = file('lab.yaml', 'version: 1\nname: l\nnodes: {a: }\n')
    expect(await run(`node run --dry-run ${lab}`)).toMatchObject({
      code: 78,
      stderr: `putnext: ${lab}:1:1: this is a lab file, not a node file; start it with: putnext lab up ${lab}\n`,
    })
  })
})
