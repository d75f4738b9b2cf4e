/**
 * The same cases for every kind of running lab. A kind gives the same result as the others, or a refusal.
 * The cases of a kind share one lab, in order. Where `startLab` has started that lab, its calls are tested beside
 * the commands.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LabStatus } from '../../src/lab/inspect/status.ts'
import { readJournal, summarize } from '../../src/lab/state/journal.ts'
import { incarnationOf } from '../../src/lab/state/node-incarnation.ts'
import type { LabMode } from '../../src/lab/topology/mode.ts'
import { MEMORY_DIRECTORY } from '../../src/stack/host/shared-memory.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { eventually } from '../support/eventually.ts'
import { type ShellResult, type TestAccount, TestCluster } from '../support/machines/cluster.ts'
import { startSshd } from '../support/machines/sshd.ts'
import { until } from '../support/until.ts'
import { apiCases, LabDriver } from './kinds-api.ts'
import { withoutEngine } from './machines/session.ts'

interface TestedKind {
  readonly title: string
  readonly account: TestAccount
  readonly flags: string
  /** Further lines of the lab file, which follow its nodes. */
  readonly more?: string
  /** All nodes run in the process of `lab up`. */
  readonly isOneProcess?: true
  /** A program starts the lab in this mode with `startLab`, in place of `lab up`. */
  readonly apiMode?: LabMode
}

const KINDS: readonly TestedKind[] = [
  { title: "in root's namespaces", account: 'root', flags: '', apiMode: 'netns' },
  { title: 'in a user namespace', account: 'user', flags: '', apiMode: 'netns' },
  // A fault of a or b has a neighbour in its process, on any number of cores.
  { title: 'in shared processes', account: 'user', flags: '', more: '  c: {}\n  d: {}\nshareProcesses: 2\n' },
  { title: 'in one process', account: 'root', flags: '--mode inproc', isOneProcess: true, apiMode: 'inproc' },
  {
    title: 'in a paced simulation',
    account: 'root',
    flags: '--mode sim --pace 1',
    isOneProcess: true,
  },
  { title: 'on two machines', account: 'root', flags: '--on ssh:m1,m2 --silence 120s' },
]

/** On two machines, a and h1 are on the first. */
const labFile = (more = ''): string => `version: 1
name: kinds
expect: [ignored]
nodes:
  a: {}
  h1: { kind: linux }
  b: { addresses: [10.9.0.2/24, "fd09::2/64"] }
  h2: { kind: linux, exec: ["sh talk.sh &"] }
${more}links:
  - a -- h1
  - b -- h2
  - { endpoints: ["h1:wan", "h2:wan"], mtu: 1400, impair: { delay: 40ms } }
`
/** Prints Latin-1, and more once the file `go` exists. */
const TALK = `printf 'K\\366ln, caf\\351\\n'
until [ -e go ]; do sleep 0.1; done
echo 'disk full'`

const reason = withoutEngine('ssh')
let cluster: TestCluster

/** A shell command in its own process group, as a terminal starts it. */
interface Job {
  output(): string
  /** Does what Ctrl-C does. */
  interrupt(): void
  readonly ended: Promise<unknown>
}

/** A user at the head of the cluster, in a folder of one kind's own. */
class LabUser {
  readonly folder: string
  private readonly account: TestAccount

  constructor(kind: TestedKind) {
    this.account = kind.account
    this.folder = join(cluster.folder, `kind-${KINDS.indexOf(kind)}`)
    mkdirSync(this.folder)
    cluster.head.sh(`chown ${kind.account} ${this.folder}`)
    writeFileSync(join(this.folder, 'lab.yaml'), labFile(kind.more))
    writeFileSync(join(this.folder, 'talk.sh'), TALK)
  }

  run(command: string): Promise<ShellResult> {
    return cluster.run(this.account, `cd ${this.folder}; ${command}`)
  }

  async sh(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(`set -e; ${command}`)
    expect(code, `${command}\n${stdout}${stderr}`).toBe(0)
    return stdout
  }

  start(command: string): Job {
    // The shell's id is that of the group, as the head numbers it.
    const line = `cd ${this.folder}; exec setsid -w sh -c 'echo $$; exec "$@" 2>&1' - ${command}`
    const child = spawn('nsenter', cluster.login(this.account, line), {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let text = ''
    child.stdout.setEncoding('utf8').on('data', more => {
      text += more
    })
    return {
      output: () => text.slice(text.indexOf('\n') + 1),
      interrupt: () => void cluster.head.sh(`kill -INT -${Number.parseInt(text, 10)}`),
      ended: once(child, 'close').then(([code]) => code),
    }
  }

  read(file: string): string {
    return existsSync(join(this.folder, file)) ? readFileSync(join(this.folder, file), 'utf8') : ''
  }

  async status(): Promise<LabStatus> {
    return JSON.parse((await this.run('putnext lab status kinds --json')).stdout).result.labs[0]
  }

  /** @returns the lines that `putnext ping WORDS` prints for its requests */
  async ping(words: string): Promise<string[]> {
    const { stdout } = await this.run(`putnext ping ${words}`)
    return stdout.split('\n').filter(line => line.includes('seq'))
  }
}

function linkCases(user: () => LabUser): void {
  it('loses other packets on each link', async () => {
    await user().sh(
      'putnext lab fault impair a--h1 --from a --loss 50%; putnext lab fault impair b--h2 --from b --loss 50%',
    )
    const outcomes = async (ends: string): Promise<string> =>
      (await user().ping(`${ends} -c 44 -i 1ms -W 200ms`)).map(line => +line.includes('time=')).join('')
    const [first, second] = await Promise.all([outcomes('a h1'), outcomes('b h2')])
    for (const one of [first, second]) expect(one).toMatch(/^(?=.*0)(?=.*1)[01]{44}$/)
    // Other traffic may shift two equal series against each other.
    for (let at = 0; at <= 12; at++) expect(second).not.toContain(first.slice(at, at + 32))
    await user().sh('putnext lab fault reset')
  })

  it('delays each direction, and keeps to the MTU of a link', async () => {
    const [reply] = await user().ping('a fd09::2 -c 1 -W 60s -s 1352')
    expect(Number(/time=([\d.]+)/.exec(reply!)![1])).toBeGreaterThanOrEqual(79)
    const tooLarge = await user().ping('a fd09::2 -c 1 -W 60s -s 1353')
    expect(tooLarge).toEqual(['larger than the path takes: icmp_seq=1'])
  })
}

function faultCases(user: () => LabUser, kind: TestedKind): void {
  it('shows each fault, obeys it, and undoes it', async () => {
    await user().sh('putnext lab fault down h1--h2')
    expect((await user().run('putnext ping a b -c 1 -W 200ms')).code).toBe(1)
    await user().sh('putnext lab fault pause a; putnext lab fault kill b')
    const { nodes, links } = await user().status()
    expect([nodes[0], nodes[2]]).toMatchObject([
      { state: 'paused', healthy: false },
      { state: 'stopped', healthy: false },
    ])
    expect(links.map(({ state }) => state)).toEqual(['up', 'up', 'down'])
    await user().sh('putnext lab fault reset')
    await eventually(() => user().run('putnext ping a b -c 1 -W 5s')).toMatchObject({ code: 0 })
  })

  it('ends a fault by itself in virtual time, and refuses that in real time', async () => {
    const { code, stderr } = await user().run('putnext lab fault down a--h1 for=1ms')
    if (kind.flags.includes('sim')) expect(code, stderr).toBe(0)
    else expect([code, stderr]).toEqual([2, expect.stringContaining('a fault of simulations only')])
  })
}

function programCases(user: () => LabUser): void {
  it('passes bytes and the exit code, also through /dev/stdin, /dev/stdout and /dev/stderr', async () => {
    const bytes = Uint8Array.from({ length: 300_000 }, (_, at) => (at * at) % 251)
    writeFileSync(join(user().folder, 'sent'), bytes)
    const script = 'cat /dev/stdin >/dev/stdout; hostname >/dev/stderr; exit 7'
    const exec = `putnext lab exec h2 -- sh -c '${script}'; echo $? >code`
    await user().sh(
      `set +e; { cat sent | { ${exec}; } | cat >returned; } 2>&1 | cat >errors; cmp sent returned`,
    )
    expect([user().read('code'), user().read('errors')]).toEqual(['7\n', 'h2\n'])
    expect((await user().run("echo 'kill -KILL $$' | putnext lab exec h2")).code).toBe(137)
  })

  it('warns once of an argument whose bytes it cannot pass on', async () => {
    const { stderr } = await user().run('putnext lab exec h2 -- true "$(printf "caf\\351")"')
    expect(stderr).toMatch(/^warning: an argument is not UTF-8.*\n$/)
  })

  it('returns while a background program runs, and keeps its output', async () => {
    const script = '(until [ -e later ]; do sleep 0.1; done; echo late) & echo early'
    await user().sh(`putnext lab exec h2 -- sh -c '${script}' >server.log 2>&1; touch later`)
    await eventually(() => user().read('server.log')).toBe('early\nlate\n')
  })

  it("passes Ctrl-C to a script's child", async () => {
    const job = user().start("putnext lab exec h2 -- sh -c 'ping -n -i 0.2 h1; echo next'")
    await until(() => job.output().includes('time='), 'a reply')
    job.interrupt()
    expect(await job.ended).toBe(130)
    expect(job.output()).toContain('packets transmitted')
    expect(job.output()).not.toContain('next')
  })

  it('carries packets of an MTU that programs have raised', async () => {
    const raise = 'for n in h1 h2; do putnext lab exec $n -- ip link set wan mtu 9000; done'
    const said = await user().sh(`${raise}; putnext lab exec h1 -- ping -4 -n -c 1 -W 60 -M do -s 8972 h2`)
    expect(said).toContain('8980 bytes from')
  })

  it('follows a log that has bytes that are not UTF-8', async () => {
    const job = user().start('putnext lab logs h2 --follow')
    await until(() => job.output() !== '', 'the first line')
    writeFileSync(join(user().folder, 'go'), '')
    await eventually(job.output).toBe('K\ufffdln, caf\ufffd\ndisk full\n')
    job.interrupt()
    await job.ended
  })
}

/** Signals processes that the journal of each machine names. */
async function signalProcesses(
  user: LabUser,
  signals: Readonly<Record<'a' | 'b' | 'cable', string>>,
): Promise<void> {
  // An agent keeps its lab in a private /dev/shm.
  const find = `find /run/putnext /tmp/putnext-[0-9]* /proc/[0-9]*/root${MEMORY_DIRECTORY}/ -path '*/kinds/journal' 2>/dev/null`
  for (const machine of cluster.all) {
    const path = machine.sh(`${find} | tail -1`).trim()
    if (path === '') continue
    const summary = summarize(readJournal(`/proc/${machine.pid}/root${path}`))
    const kills = Object.entries(signals).flatMap(([name, signal]) => {
      const record = name === 'cable' ? summary.cable : incarnationOf(summary, name)?.process
      return record ? `kill -${signal} ${record.pid}` : []
    })
    // The agent also has process ids of its own.
    await user.sh(
      `putnext lab exec ${incarnationOf(summary, 'a') ? 'h1' : 'h2'} -- sh -ec '${kills.join('; ')}'`,
    )
  }
}

function deathCases(user: () => LabUser): void {
  it('gives the signal or exit code of a dead process in the status, the log and a hint', async () => {
    await signalProcesses(user(), { a: 'TERM', b: 'BUS', cable: 'KILL' })
    await eventually(async () => {
      const { nodes, ended } = await user().status()
      return [nodes[0], nodes[2], ended?.[0]]
    }).toMatchObject([
      { state: 'dead', ended: { exitCode: 0 } },
      { state: 'dead', ended: { signal: 'SIGBUS' } },
      { process: 'cable', signal: 'SIGKILL' },
    ])
    const { stdout } = await user().run('putnext lab status; putnext lab logs b --lines 1')
    expect(stdout).toMatch(/^a: ended with exit code 0; .*\nb: ended with signal SIGBUS; /m)
    expect(stdout).toContain('impairs its links has died (signal SIGKILL')
    expect(stdout).toMatch(/process.ended: signal SIGBUS\n$/)
    expect((await user().run('putnext ping b h2')).stderr).toMatch(/SIGBUS|"putnext lab status" shows/)
  })
}

describe.skipIf(reason !== '')(titleWithSkipReason('a lab', reason), () => {
  beforeAll(async () => {
    cluster = await TestCluster.start(2)
    await startSshd(cluster)
  })
  afterAll(() => cluster?.stop())

  // Its time passes only in `play`, so the cases of the commands need the paced simulation.
  describe('in a simulation of startLab', () => {
    let driver: LabDriver
    beforeAll(async () => {
      const { folder } = new LabUser({ title: 'simulation', account: 'root', flags: '' })
      driver = await LabDriver.start(
        command => cluster.login('root', `cd ${folder}; ${command}`),
        folder,
        'sim',
      )
    })
    afterAll(() => driver?.end())
    apiCases(
      () => driver,
      'sim',
      () => driver.run(lab => lab.play([{ 'at 0s': 'ping a b for=500ms' }])),
    )
  })

  describe.each(KINDS)('$title', kind => {
    let user: LabUser
    let up: Job | undefined
    let driver: LabDriver | undefined

    beforeAll(async () => {
      user = new LabUser(kind)
      if (kind.apiMode !== undefined) {
        const login = (command: string): string[] =>
          cluster.login(kind.account, `cd ${user.folder}; ${command}`)
        driver = await LabDriver.start(login, user.folder, kind.apiMode)
        return
      }
      const job = user.start(`putnext lab up lab.yaml ${kind.flags}`)
      up = job
      if (kind.isOneProcess) await until(() => job.output().includes('is up in'), 'the lab')
      else expect(await job.ended, job.output()).toBe(0)
    })

    linkCases(() => user)
    faultCases(() => user, kind)
    if (kind.apiMode !== undefined)
      apiCases(
        () => driver!,
        kind.apiMode,
        () => user.sh('putnext ping a 10.9.0.2 -c 1 -W 60s'),
      )
    if (kind.flags.includes('--on'))
      it.each(['exec h2 -- true', 'logs h2', 'fault down h1--h2', 'down kinds'])(
        "refuses lab %s in one machine's share",
        async words => {
          const { code, stderr } = await user.run(`putnext lab exec h1 -- putnext lab ${words}`)
          expect([code, stderr]).toEqual([
            1,
            expect.stringMatching(/other machine.*where the lab was started/s),
          ])
        },
      )
    if (kind.isOneProcess) {
      it('refuses lab exec', async () => {
        const { code, stderr } = await user.run('putnext lab exec h2 -- true')
        expect([code, stderr]).toEqual([1, expect.stringMatching(/in one process.*--mode netns/s)])
      })
      it("keeps a node's events as its log", async () => {
        await user.sh('putnext plumb b push eth0 null')
        expect(await user.sh('putnext lab logs b')).toMatch(/Z info .*null/)
      })
    } else {
      programCases(() => user)
      deathCases(() => user)
    }

    it('ends with lab down, and leaves no process', async () => {
      await user.sh('putnext lab down kinds')
      await (driver?.end() ?? up!.ended)
      expect(await user.sh('putnext lab status --json')).toContain('"labs":[]')
      for (const machine of cluster.all)
        await eventually(() => machine.sh("pgrep -af '[d]ist/|[P]UTNEXT_|[t]alk' || true")).toBe('')
    })
  })
})
