/**
 * Follows docs/distributed/state-machine.md in an empty project. Its lab gets harder conditions than the guide's: the
 * example transport, 3 % loss, mutual TLS, and more clients, which buy all the time.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { parse, stringify } from 'yaml'
import { RpcError } from '../../../src/distributed/rpc/index.ts'
import {
  connectStateMachine,
  connectStateMachineGroup,
  defineStateMachine,
  type StateMachineClient,
} from '../../../src/distributed/state-machine/index.ts'
import { enableTrust, readCredentials } from '../../../src/distributed/trust/index.ts'
import { programPortPath } from '../../../src/node/base/find-node.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { attach } from '../../../src/stack/ipc/client.ts'
import { ROOT } from '../../project/tree.ts'
import { HANG_MS, until } from '../../support/until.ts'
import { GuideShell, readerEnvironment } from './shell.ts'
import { mismatch, stepsOf } from './text.ts'

const GUIDE = readFileSync(join(ROOT, 'docs/distributed/state-machine.md'), 'utf8')
const STEPS = stepsOf(GUIDE)
/** The blocks that the reader saves, by the name in their first line. */
const FILES = new Map(
  [...GUIDE.matchAll(/^```(?:ts|yaml)\n((?:#|\/\/) (\S+)\n.*?)^```/gms)].map(([, text, name]) => [
    name!,
    text!,
  ]),
)

/** Extra files that make a link to the clone behave like an installed package. */
const SUPPORT = {
  'package.json': '{ "type": "module" }',
  'vitest.config.mjs': `export default { cacheDir: 'cache', test: { server: { deps: { external: [/\\/dist\\//] } } } }`,
}

const typed = (command: string): string =>
  command
    .replace('npx vitest', `"${process.execPath}" node_modules/vitest/vitest.mjs`)
    .replace('npx ', '')
    .replace('node buy.ts', `"${process.execPath}" buy.ts`)

/** On a busy machine, members elect another leader at any time. While clients buy, a follower may lag. */
const anyRole = (line: string): string => line.replace(/(?:leads|follows)$/, '...')

/** Notes that a command rightly adds while members are slow, or elect a leader. Its result and exit code still count. */
const PASSING_NOTES = [
  /^waiting for [^:]+: /,
  /^warning: there is no leader: /,
  /^n\d(?: and n\d)* do(?:es)? not answer, so the group of tickets /,
]

/** Members are listed in the order in which they joined, and the founders join in any order. */
function membersByName(lines: readonly string[]): string[] {
  const isMember = (line: string): boolean => /^n\d /.test(line)
  const sorted = lines.filter(isMember).sort()
  return lines.map(line => (isMember(line) ? sorted.shift()! : line))
}

/** A member that has just started, or gets no CPU time, cannot take over yet. */
function notYet(error: Error): false {
  if (/so it cannot lead|did not take over/.test(error.message)) return false
  throw error
}

function startProject(files: Record<string, string>) {
  const project = mkdtempSync(join(tmpdir(), 'putnext-tickets-'))
  mkdirSync(join(project, 'node_modules'))
  symlinkSync(ROOT, join(project, 'node_modules/putnext'))
  symlinkSync(join(ROOT, 'node_modules/vitest'), join(project, 'node_modules/vitest'))
  for (const [name, text] of Object.entries({ ...Object.fromEntries(FILES), ...SUPPORT, ...files }))
    writeFileSync(join(project, name), text)
  const env = readerEnvironment(project)
  const shell = new GuideShell(project, env)
  onTestFinished(async () => {
    if ('shop.yaml' in files) await shell.run('putnext lab down shop')
    shell.close()
    rmSync(project, { recursive: true, force: true })
  })
  const type = async (command: string, expected: readonly string[], exitCode = 0): Promise<void> => {
    const printed = await shell.run(`${typed(command)}; echo "exit $?"`)
    const lines = printed.trimEnd().split('\n')
    const session = `$ ${command}\n${printed}`
    expect(lines.pop(), session).toBe(`exit ${exitCode}`)
    const result = lines.filter(line => !PASSING_NOTES.some(note => note.test(line)))
    expect(mismatch(membersByName(result), expected.map(anyRole)), session).toBe('')
  }
  return { project, env, type }
}

function harderLab(): string {
  const lab = parse(FILES.get('shop.yaml')!)
  lab.modules = [join(ROOT, 'docs/examples/modules/selective-repeat.ts')]
  lab.transport = 'sr'
  lab.links[0].impair = { loss: '3%' }
  // The guide's client has no certificate. The members and the other clients use TLS.
  lab.trust = { allow: { tickets: ['anyone'] } }
  // So small that the new member gets a snapshot.
  lab.stateMachines.tickets.snapshotBytes = 4096
  return stringify(lab)
}

/** The calls of the guide's machine. A client never runs them. */
const machine = defineStateMachine({
  name: 'tickets',
  initial: () => ({}),
  commands: { buy: (_state, _buyer: string): number => 0 },
  queries: { buyers: (): string[] => [] },
})
type Tickets = StateMachineClient<typeof machine>

/** Buyers with distinct names, and what each was told. */
class Crowd {
  readonly tickets = new Map<string, number>()
  readonly notDone: string[] = []
  readonly unknown: string[] = []
  private readonly loops: Promise<void>[] = []
  private count = 0
  private isBuying = true
  private failure: unknown = null

  /** Buys until `stop`. Only a client with little patience may fail. */
  add(client: Tickets, timeoutMs: number): void {
    const loop = async (): Promise<void> => {
      while (this.isBuying) {
        await this.buy(client, timeoutMs)
        await sleep(20)
      }
    }
    this.loops.push(loop().catch(error => void (this.failure ??= error)))
  }

  private async buy(client: Tickets, timeoutMs: number): Promise<void> {
    const buyer = `buyer ${this.count++}`
    try {
      this.tickets.set(buyer, await client.buy(buyer, { timeoutMs }))
    } catch (error) {
      if (timeoutMs === HANG_MS || !(error instanceof RpcError) || error.code !== 'ERR_TIMED_OUT') throw error
      ;(error.mayHaveRun ? this.unknown : this.notDone).push(buyer)
    }
  }

  buysMore(): Promise<void> {
    const goal = this.tickets.size + 20
    return this.until(() => this.tickets.size >= goal, 'more tickets are sold')
  }

  isTurnedAway(): Promise<void> {
    const before = this.notDone.length
    return this.until(() => this.notDone.length > before, 'a call ends as not done')
  }

  private async until(isReached: () => boolean, what: string): Promise<void> {
    await until(() => this.failure !== null || isReached(), what)
    if (this.failure !== null) throw this.failure
  }

  async stop(): Promise<void> {
    this.isBuying = false
    await Promise.all(this.loops)
    if (this.failure !== null) throw this.failure
  }
}

it('the service, its client and the entry in the lab have at most 30 lines of code', () => {
  const entry = /^stateMachines:\n(?: .*\n)+/m.exec(FILES.get('shop.yaml')!)![0]
  const lines = `${FILES.get('tickets.ts')}${FILES.get('buy.ts')}${entry}`.split('\n')
  expect(lines.filter(line => line !== '' && !line.startsWith('//')).length).toBeLessThanOrEqual(30)
})

it('its test passes, and then names the mistake', async () => {
  const steps = STEPS.filter(({ section }) => section === 'Test it')
  expect(steps).toHaveLength(3)
  const { type } = startProject({})
  for (const step of steps) await type(step.command, step.expected, step === steps.at(-1) ? 1 : 0)
})

const reason = missing('shim', 'namespaces', 'tun', 'ip')

it.skipIf(reason !== '')(
  titleWithSkipReason(
    'its lab loses and doubles no command, through kills of leaders and a replaced member',
    reason,
  ),
  async () => {
    const [up, ...steps] = STEPS.filter(({ section }) => section !== 'Test it')
    const down = steps.pop()!
    const { project, env, type } = startProject({ 'shop.yaml': harderLab() })
    await type(up!.command, up!.expected)

    await type('putnext ca issue person admin --group root --lab shop', ['...'])
    const node = await attach(programPortPath('shop/till', env))
    onTestFinished(() => node.close())
    const at = (name: string): string => join(project, name)
    const files = { root: at('root.crt'), certificate: at('admin.crt'), key: at('admin.key') }
    enableTrust(node.runtime, readCredentials(files, Date.now))
    const connect = (): Promise<Tickets> => connectStateMachine(node, machine, { timeoutMs: HANG_MS })
    const clients = await Promise.all([connect(), connect(), connect()])
    const [first, second, hasty] = clients
    const crowd = new Crowd()
    for (const client of [first, first, second, second]) crowd.add(client, HANG_MS)
    // These give up during each election: some after their call was sent, and some before.
    for (const timeoutMs of [15, 40]) crowd.add(hasty, timeoutMs)
    onTestFinished(() => crowd.stop())

    await crowd.buysMore()
    for (const { command, expected } of steps) await type(command, expected)
    await crowd.buysMore()

    // The guide has killed n1, which need not have led. This kill hits the leader, and its majority needs the new member.
    const group = await connectStateMachineGroup(node, machine, { address: '10.77.2.2' })
    const makeLeader = (name: string): Promise<void> =>
      until(() => group.transferTo(name).then(() => true, notYet), `${name} leads`)
    await makeLeader('n3')
    await crowd.buysMore()
    await type('putnext lab fault kill n3', ['shop: kill n3'])
    await crowd.buysMore()
    // Without a majority no command ends, so the hasty client must give up calls that it has not sent.
    await type('putnext lab fault pause n4', ['shop: pause n4'])
    await crowd.isTurnedAway()
    await type('putnext lab fault continue n4', ['shop: continue n4'])
    await type('putnext lab fault start n3', ['...'])
    await crowd.buysMore()
    await crowd.stop()

    // A command that is done ends the doubt about this client's earlier ones.
    const last = await hasty.buy('last')
    const buyers = await first.buyers()
    expect(buyers).toHaveLength(last)
    expect(new Set(buyers).size).toBe(buyers.length)
    expect([...crowd.tickets].filter(([buyer, ticket]) => buyers[ticket - 1] !== buyer)).toEqual([])
    const others = buyers.filter(buyer => !crowd.tickets.has(buyer) && !crowd.unknown.includes(buyer))
    expect(others).toEqual(['anna', 'ben', 'carla', 'dan', 'last'])
    expect(crowd.notDone.filter(buyer => buyers.includes(buyer))).toEqual([])

    // The leader answers queries from its own state.
    const members = await group.members()
    expect(members.map(({ name, votes }) => `${name} ${votes}`).sort()).toEqual([
      'n2 true',
      'n3 true',
      'n4 true',
    ])
    for (const { name } of members) {
      await makeLeader(name)
      expect(await first.buyers(), name).toEqual(buyers)
    }

    await Promise.all([group, ...clients].map(one => one.close()))
    await node.close()
    await type(down.command, down.expected)
  },
  4 * HANG_MS,
)
