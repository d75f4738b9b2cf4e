import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { PACKAGE_ROOT } from '../../stack/host/package-path.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import type { CommandWords, EngineRequest, EngineTools } from './engine.ts'
import { parseEngine } from './engines.ts'

// The polls of pods need not wait.
vi.mock('node:timers/promises', () => ({ setTimeout: async () => {} }))

/** Acquires machines with tools that answer as Slurm does, and records their commands. */
async function acquire(on: string, given: Partial<EngineRequest>, env: NodeJS.ProcessEnv = {}) {
  const { engine, hosts } = parseEngine(on)
  const calls: Record<'held' | 'releases', CommandWords[]> = { held: [], releases: [] }
  const tools: EngineTools = {
    id: 'ab',
    signal: new AbortController().signal,
    report: () => {},
    run: async () => 'c1\nc2\nc3\n',
    releaseWith: command => void calls.releases.push(command),
    hold: async command => {
      calls.held.push(command)
      return '{"SLURM_JOB_ID":"42"}'
    },
  }
  const machines = await engine.acquire({ lab: 'big', hosts, options: [], ...given }, tools, env)
  return { machines, ...calls }
}

describe('--on', () => {
  it.each(['ssh', 'ssh:', 'ssh:a,,b', 'slurm:a', 'nomad', 'constructor'])('refuses %s', on => {
    expect(() => parseEngine(on)).toThrow(`--on cannot be "${on}"`)
  })

  it('reads hosts with users and IPv6 addresses', () => {
    expect(parseEngine('ssh:me@a,2001:db8::1').hosts).toEqual(['me@a', '2001:db8::1'])
  })
})

describe('ssh', () => {
  it("puts the user's options first, and quotes the words for the remote shell", async () => {
    const { machines } = await acquire('ssh:a,b', { options: ['-p', '2222'] })
    const words = ['a b', "it's", '$HOME', '{"x":"*"}', '']
    const command = machines[1]!.command(['printf', '%s\\n', ...words])
    expect(command.slice(0, -1).join(' ')).toMatch(/^ssh -p 2222 -T -o BatchMode=yes .* -- b$/)
    expect(spawnSync('sh', ['-c', command.at(-1)!], { encoding: 'utf8' }).stdout).toBe(
      `${words.join('\n')}\n`,
    )
  })

  it('gives an old ssh no setting that it would refuse', async () => {
    const { machines } = await acquire('ssh:a', {})
    expect(machines[0]!.command([]).join(' ')).not.toMatch(/SessionType|StdinNull|Fork/)
  })

  const noSsh = findProgram(['ssh']) === null ? 'no ssh' : ''
  describe.skipIf(noSsh !== '')(titleWithSkipReason("with a user's ssh_config", noSsh), () => {
    /** Real ssh reads the file, and prints the settings of the lab's login without making it. */
    async function settingsWith(config: string): Promise<{ text: string; address: string | undefined }> {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-ssh-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      writeFileSync(join(folder, 'config'), config)
      const run = async ([program, ...words]: CommandWords): Promise<string> =>
        execFileSync(program!, words, { encoding: 'utf8' })
      const request = { lab: 'big', hosts: ['a'], options: ['-F', join(folder, 'config')] }
      const [machine] = await parseEngine('ssh:a').engine.acquire(request, { run } as EngineTools, {})
      const text = await run(machine!.command(['true']).toSpliced(1, 0, '-G'))
      return { text: text.replaceAll(folder, ''), address: machine!.address }
    }

    it('takes the way to the host, and nothing that is meant for interactive logins', async () => {
      const way = 'HostName 192.0.2.7\nPort 2222\nControlPath /run/shared\n'
      const others = `ControlMaster auto\nRemoteCommand tmux\nRequestTTY force\nPermitLocalCommand yes\nBatchMode no
        LocalForward 8888 localhost:8888\nRemoteForward 9 localhost:9\nDynamicForward 1080\nTunnel yes\nForwardX11 yes
        SessionType none\nStdinNull yes\nForkAfterAuthentication yes\nServerAliveInterval 1\nLogLevel QUIET\n`
      const plain = await settingsWith(way)
      expect(plain).toEqual({
        address: '192.0.2.7',
        text: expect.stringContaining('controlpath /run/shared'),
      })
      expect(await settingsWith(way + others)).toEqual(plain)
    })

    it('does not become the master on a jump host', async () => {
      const jumps = 'Host a\nProxyJump me@near:22,far\nHost near\nControlMaster auto\n'
      const { text } = await settingsWith(jumps)
      expect(text).toMatch(
        /^proxycommand .*config.*ControlMaster=no.*ProxyCommand=.*ControlMaster=no.*%%h.*near:22.*%h.*far/m,
      )
      expect((await settingsWith(`${jumps}ControlPersist 60`)).text).toContain('proxyjump me@near:22,far')
    })
  })

  it('refuses another number of machines than it has hosts', async () => {
    const request = { lab: 'big', hosts: ['a', 'b'], options: [], count: 3 }
    expect(() => parseEngine('ssh:a,b').engine.count(request, {})).toThrow('--on names 2 hosts')
  })
})

describe('slurm', () => {
  const JOB = { SLURM_JOB_ID: '7', SLURM_JOB_NUM_NODES: '3' }

  it('makes one allocation with the options, and one step on each of its machines', async () => {
    const { machines, held, releases } = await acquire('slurm', { count: 3, options: ['--time=5'] })
    expect(held.map(command => command.slice(0, 4))).toEqual([
      ['salloc', '--job-name=putnext-big', '--nodes=3', '--time=5'],
    ])
    expect(releases).toEqual([['scancel', '--quiet', '42']])
    expect(machines.map(({ name, env }) => `${name} ${env?.['SLURM_JOB_ID']}`)).toEqual([
      'c1 42',
      'c2 42',
      'c3 42',
    ])
    expect(machines[2]!.command(['agent']).join(' ')).toMatch(/^srun --nodes=1 .* --nodelist=c3 agent$/)
  })

  it('uses the job that it runs in, and never cancels that', async () => {
    const { machines, held, releases } = await acquire('slurm', { count: 2, options: ['--mem=1G'] }, JOB)
    expect([held, releases]).toEqual([[], []])
    expect(machines.map(({ command }) => command([]).slice(0, 2))).toEqual([
      ['srun', '--mem=1G'],
      ['srun', '--mem=1G'],
    ])
    expect((await acquire('slurm', {}, JOB)).machines).toHaveLength(3)
  })

  it("gives srun the variables that lead to the job, and none of the job's settings for tasks", async () => {
    const kept = {
      ...JOB,
      PATH: '/bin',
      SLURM_CONF: '/c',
      SLURM_JOB_NODELIST: 'c[1-3]',
      SLURM_ARRAY_TASK_ID: '4',
    }
    const names = `SRUN_CPUS_PER_TASK SRUN_EXPORT_ENV SLURMD_DEBUG SLURM_CPUS_PER_TASK SLURM_TRES_PER_TASK SLURM_EXACT
      SLURM_EXPORT_ENV SLURM_LABELIO SLURM_STDOUTMODE SLURM_STDINMODE SLURM_MEM_PER_CPU SLURM_HINT SLURM_TIMELIMIT`
    const leaks = Object.fromEntries(names.split(/\s+/).map(name => [name, '1']))
    expect((await acquire('slurm', {}, { ...kept, ...leaks })).machines[0]!.env).toEqual(kept)
  })

  it('refuses a missing number of machines, and more than its job has', async () => {
    await expect(acquire('slurm', {})).rejects.toThrow('needs the number of machines')
    await expect(acquire('slurm', { count: 4 }, JOB)).rejects.toThrow('the job 7 has 3 machines')
  })
})

describe('kubernetes', () => {
  const pod = (name: string, nodeName: string, status: object) => ({
    metadata: { name },
    spec: { nodeName },
    status,
  })
  const RUNNING = { phase: 'Running' }

  const waiting = (reason: string) =>
    pod('p', 'k1', {
      phase: 'Pending',
      containerStatuses: [{ state: { waiting: { reason, message: 'not found' } } }],
    })
  const BOTH = [pod('p', 'k2', RUNNING), pod('q', 'k1', RUNNING)]

  interface ClusterAnswers {
    /** Null if the user may not read them. */
    readonly events?: readonly object[] | null
    readonly injected?: readonly object[]
    readonly podPatch?: string
  }

  /** @param polls - the answers to `kubectl get pods`; the last one repeats */
  async function acquirePods(
    polls: (readonly object[])[],
    { events = [], injected = [], podPatch }: ClusterAnswers = {},
  ) {
    const [calls, said, created]: [string[], string[], unknown[]] = [[], [], []]
    const run = async ([program, ...words]: CommandWords, { input = '{}' } = {}): Promise<string> => {
      const object = JSON.parse(input)
      calls.push(`${[program, ...words.slice(0, 3)].join(' ')} ${object.kind ?? ''}`.trim())
      if (words.includes('--local'))
        return execFileSync(program!, words, {
          input,
          encoding: 'utf8',
          env: { ...process.env, KUBECONFIG: '/dev/null' },
        })
      if (words.includes('pods'))
        return JSON.stringify({ items: polls.length > 1 ? polls.shift() : polls[0] })
      if (words.includes('events'))
        return events === null ? Promise.reject(new Error('forbidden')) : JSON.stringify({ items: events })
      object.spec.containers?.push(...injected)
      created.push(object)
      return JSON.stringify(object)
    }
    const tools = {
      id: 'ab',
      run,
      report: (text: string) => void said.push(text),
      releaseWith: (command: CommandWords) => void calls.push(`at the end: ${command.slice(0, 5).join(' ')}`),
    } as EngineTools
    const request = { lab: 'big', hosts: [], count: 2, image: 'lab:1', options: ['-nlabs'], podPatch }
    return {
      calls,
      said,
      created,
      machines: await parseEngine('kubernetes').engine.acquire(request, tools, {}),
    }
  }

  it('records the deletion of its Job before it creates the Job, and names machines by their nodes', async () => {
    const { calls, machines } = await acquirePods([BOTH])
    expect(calls).toEqual([
      'kubectl -nlabs create --dry-run=server Pod',
      'at the end: kubectl -nlabs delete job putnext-ab',
      'kubectl -nlabs create --filename=- Job',
      'kubectl -nlabs get pods',
    ])
    expect(machines.map(({ name }) => name)).toEqual(['k1', 'k2'])
    expect(machines[0]!.command(['agent']).join(' ')).toMatch(/^kubectl -nlabs exec --stdin q -- .* agent$/)
  })

  it('lets the cluster try again to pull an image, but not for ever', async () => {
    const { said } = await acquirePods([[waiting('ErrImagePull')], [waiting('ImagePullBackOff')], BOTH])
    expect(said).toEqual(['p: not found; the cluster tries again'])
    for (const polls of [[[waiting('ErrImagePull')]], [[waiting('InvalidImageName')], BOTH]])
      await expect(acquirePods(polls)).rejects.toThrow('the pod p cannot get its image: not found')
  })

  it('says once why pods are missing, or where the reason is', async () => {
    const polls = () => [BOTH.slice(1), BOTH.slice(1), BOTH]
    const events = ['x', 'y'].map(name => ({ message: `pods "${name}" is forbidden: exceeded quota` }))
    expect((await acquirePods(polls(), { events })).said).toEqual(['a pod is forbidden: exceeded quota'])
    expect((await acquirePods(polls(), { events: null })).said).toEqual([
      expect.stringContaining('events of the Job putnext-ab'),
    ])
  })

  it('refuses pods that would get a sidecar', async () => {
    await expect(acquirePods([BOTH], { injected: [{ name: 'proxy' }] })).rejects.toThrow(
      'the container proxy',
    )
  })

  const noKubectl = findProgram(['kubectl']) === null ? 'no kubectl' : ''
  it.skipIf(noKubectl !== '')(
    titleWithSkipReason("patches the pods as the guide's example does", noKubectl),
    async () => {
      const guide = readFileSync(join(PACKAGE_ROOT, 'docs/guides/machines.md'), 'utf8')
      const podPatch = /```yaml\n(spec:[^`]*)```/.exec(guide)![1]!
      const agent = {
        image: 'lab:1',
        securityContext: { privileged: true },
        resources: { limits: { cpu: 8 } },
      }
      const spec = { nodeSelector: { pool: 'labs' }, restartPolicy: 'Never', containers: [agent] }
      const template = { metadata: { labels: { 'putnext-lab': 'putnext-ab' } }, spec }
      expect((await acquirePods([BOTH], { podPatch })).created).toMatchObject([
        { spec },
        { spec: { template } },
      ])
    },
  )
})
