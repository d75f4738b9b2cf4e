/**
 * The container of a kernel host with an `image`. Podman runs it in the host's network namespace. If a `lab exec`
 * without a terminal is interrupted, its program keeps running in the container.
 */
import { type ChildProcess, execFile, type SpawnOptions, spawn } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { enterArgv } from '../../../stack/host/enter.ts'
import type { ProcessRecord } from '../../state/journal.ts'
import { holderOf, type LabDirectory } from '../../state/lab-directory.ts'
import { isAlive, MARK_VARIABLE, recordOf } from '../../state/marks.ts'
import type { LabNode } from '../../topology/topology.ts'
import type { LabProcessContext } from '../node-process.ts'
import { enterCommand, isInside } from '../privileges.ts'
import { containerInit, hostNamespace } from './state.ts'

/** Longest time of one call of podman, in ms. */
const PODMAN_MS = 60_000
/** The container's first process, which only reaps orphans. */
const IDLE = 'while sleep 86400 || [ $? -gt 128 ]; do :; done'

const idOutside = (kind: 'uid' | 'gid'): string =>
  isInside()
    ? readFileSync(`/proc/self/${kind}_map`, 'utf8').trim().split(/\s+/)[1]!
    : String(process[`gete${kind}`]!())

/** Without root, podman must use the lab's user namespace: from one of its own it could not join the host's network. */
function podmanCommand(holder: ProcessRecord | null = null): string[] {
  if (!isInside() && process.geteuid!() === 0) return ['podman']
  const enter = holder !== null && isAlive(holder) ? enterCommand('', holder) : enterArgv(['user'])
  const ids = [`_CONTAINERS_ROOTLESS_UID=${idOutside('uid')}`, `_CONTAINERS_ROOTLESS_GID=${idOutside('gid')}`]
  const words = ['env', '_CONTAINERS_USERNS_CONFIGURED=done', ...ids, 'podman', '--cgroup-manager=cgroupfs']
  return isInside() ? words : [...enter, ...words]
}

/** @returns null on success, or else podman's message */
export function podman(args: readonly string[], holder?: ProcessRecord | null): Promise<string | null> {
  const [program, ...words] = [...podmanCommand(holder), ...args]
  return new Promise(done => {
    execFile(program!, words, { timeout: PODMAN_MS, killSignal: 'SIGKILL' }, (error, _, stderr) =>
      done(error && (stderr.trim() || `podman ended with ${error.signal ?? error.code}`)),
    )
  })
}

/** @throws StackError `ERR_HOST`; the caller then removes the container */
export async function startContainer(
  context: LabProcessContext,
  { name, host = {} }: LabNode,
): Promise<void> {
  const { directory, site } = context
  const { env, workdir, image } = host
  const container = `${site.mark.replaceAll(':', '-')}-${name}`
  const { hosts, resolv } = directory.namesOf(name)
  const pidFile = directory.hostFile(name, 'pid')
  writeFileSync(directory.hostFile(name, 'container'), container)
  const failure = await podman([
    ...[
      'run',
      '--detach',
      '--rm',
      '--replace',
      '--pull=never',
      `--name=${container}`,
      `--pidfile=${pidFile}`,
    ],
    ...[`--network=ns:${resolve(hostNamespace(context, name))}`, '--cap-add=NET_ADMIN,NET_RAW'],
    ...[`--hostname=${name}`, '--http-proxy=false', '--no-hosts', `--volume=${resolve(hosts)}:/etc/hosts:ro`],
    ...(existsSync(resolv) ? [`--volume=${resolve(resolv)}:/etc/resolv.conf:ro`] : []),
    ...(workdir === undefined ? [] : [`--volume=${workdir}:${workdir}`, `--workdir=${workdir}`]),
    ...variables({ ...env, [MARK_VARIABLE]: site.mark }),
    ...['--stop-signal=KILL', '--entrypoint=/bin/sh', image!, '-c', IDLE],
  ])
  const init = failure === null && existsSync(pidFile) && recordOf(Number(readFileSync(pidFile, 'utf8')))
  if (!init)
    throw new StackError(
      'ERR_HOST',
      `the container of ${name} does not start: ${failure ?? 'it has ended'}`,
      {
        hint: `this has to work: podman run --rm --network none --entrypoint /bin/sh ${image} -c "sleep 0"`,
      },
    )
  writeFileSync(directory.hostFile(name, 'init'), JSON.stringify(init))
}

const variables = (env: NodeJS.ProcessEnv = {}): string[] =>
  Object.entries(env).map(([name, value]) => `--env=${name}=${value}`)

/** @throws StackError `ERR_NOT_FOUND` if the container does not run */
export function spawnInContainer(
  { directory, holder }: LabProcessContext,
  { name }: LabNode,
  command: readonly string[],
  { env, stdio, detached, user }: SpawnOptions & { readonly user?: string | undefined },
): ChildProcess {
  const init = containerInit(directory, name)
  if (init === null || !isAlive(init))
    throw new StackError('ERR_NOT_FOUND', `the container of ${name} does not run`, {
      hint: `start it with: putnext lab fault start ${directory.lab}/${name}`,
    })
  const isTerminal = stdio === 'inherit' && process.stdout.isTTY && process.stdin.isTTY
  const [program, ...words] = [
    ...[
      ...podmanCommand(holder),
      'exec',
      '--interactive',
      ...(isTerminal ? ['--tty'] : []),
      ...variables(env),
    ],
    ...(user === undefined ? [] : [`--user=${user}`]),
    ...(Array.isArray(stdio) && stdio.length > 3 ? [`--preserve-fds=${stdio.length - 3}`] : []),
    ...[readFileSync(directory.hostFile(name, 'container'), 'utf8'), ...command],
  ]
  return spawn(program!, words, { stdio, detached })
}

/** Never throws for podman. If it fails, the caller still ends the processes, and `--rm` usually does the rest. */
export async function removeContainers(
  directory: LabDirectory,
  nodes: readonly string[],
  report?: (text: string) => void,
): Promise<void> {
  const files = nodes.map(node => directory.hostFile(node, 'container')).filter(existsSync)
  if (files.length === 0) return
  const words = ['rm', '--force', '--ignore', '--volumes', ...files.map(file => readFileSync(file, 'utf8'))]
  const failure = await podman(words, holderOf(directory))
  if (failure === null) for (const file of files) rmSync(file, { force: true })
  else report?.(`containers may be left (${failure}); remove them with: podman ${words.join(' ')}`)
}
