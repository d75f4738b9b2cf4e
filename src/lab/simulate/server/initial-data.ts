/** The data with which a server begins in each seed. It is made once in a process, and then copied. */
import { dirname, join, resolve } from 'node:path'
import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import type { Driver } from '../driver.ts'
import { refuse } from '../options.ts'
import { ServerChild } from './child.ts'
import type { InstalledServer, LoadCommand, ServerPlace } from './description.ts'
import { DataLoad } from './loading.ts'
import { ServerProcess } from './server-process.ts'
import { hashOf, makeWorkspace, privateFolder, removeFolder } from './workspace.ts'

const TEMPLATES_MAX = 100
const START_TIME = { wallUs: START_WALL_MS * 1_000, monotonicUs: 1e6 }

/** Folders with data, by a hash of the commands that made them. The one that was used last is at the end. */
const templates = new Map<string, { readonly data: string; readonly version: string | undefined }>()
let folderCount = 0
let preparedCount = 0

/** @param serve - lets the server work until the command has ended */
async function runCommand(
  server: InstalledServer,
  data: string,
  command: LoadCommand,
  serve?: (client: ServerChild, owner: InstalledServer['owner']) => Promise<void>,
): Promise<void> {
  const { program, args, env, name, sources } = command
  const [owner, cwd] = sources ? [undefined, server.directory] : [server.owner, data]
  const input = command.bytes ?? command.input
  const child = new ServerChild({ ...server, owner }, [program, ...args], { cwd, env, input })
  try {
    await serve?.(child, owner)
    const code = await child.exit
    if (code === 0) return
    const output = shortened(child.takeOutput().trim())
    const hint = code === 126 && owner ? `\nInstall it where user ${owner.uid} can run it.` : ''
    const description = name ? `loading ${name}: ${program}` : program
    throw new Error(`${description} failed (${code}):\n${command.explain?.(output) ?? output}${hint}`)
  } finally {
    await child.kill()
  }
}

/** Keeps the last lines, and the beginning of each: it has the position of an error. */
const shortened = (output: string): string =>
  output
    .split('\n')
    .slice(-20)
    .map(line => (line.length > 500 ? `${line.slice(0, 500)}…` : line))
    .join('\n')

const asTool = ({ tools }: InstalledServer, command: LoadCommand): LoadCommand => ({
  ...command,
  program: resolve(tools, command.program),
})

export const copyData = (server: InstalledServer, from: string, { data }: ServerPlace): Promise<void> =>
  runCommand(server, data, { program: 'cp', args: ['-RLp', `${from}/.`, data] })

async function makeTemplate(
  server: InstalledServer,
  make: (workspace: ServerPlace) => Promise<void>,
): Promise<string> {
  const workspace = makeWorkspace(privateFolder(`data.${++folderCount}`), server)
  try {
    await make(workspace)
  } catch (error) {
    removeFolder(dirname(workspace.data))
    throw error
  }
  return workspace.data
}

/** Makes a folder with data that lasts as long as this process. */
export async function newTemplate(
  server: InstalledServer,
  make: (workspace: ServerPlace) => Promise<void>,
): Promise<string> {
  if (++preparedCount > TEMPLATES_MAX)
    refuse(`a process prepares at most ${TEMPLATES_MAX} sets of data: let a host add the data of each seed`)
  return makeTemplate(server, make)
}

function dropTemplate(key: string): void {
  removeFolder(dirname(templates.get(key)!.data))
  templates.delete(key)
}

/** @param version - state of the files that `make` reads; undefined if it is unknown */
async function cachedTemplate(
  server: InstalledServer,
  recipe: unknown[],
  version: string | undefined,
  make: (workspace: ServerPlace) => Promise<void>,
): Promise<string> {
  const key = hashOf(JSON.stringify([server.program, server.owner, server.description.env, recipe]))
  if (templates.has(key) && (version === undefined || templates.get(key)!.version !== version))
    dropTemplate(key)
  const template = templates.get(key) ?? { data: await makeTemplate(server, make), version }
  templates.delete(key)
  templates.set(key, template)
  if (templates.size > TEMPLATES_MAX) dropTemplate(templates.keys().next().value!)
  return template.data
}

async function fillData(server: InstalledServer, workspace: ServerPlace, limitMs: number): Promise<void> {
  const started = new ServerProcess({
    server,
    location: workspace,
    seed: 'fill',
    time: START_TIME,
    limitMs,
    log() {},
  })
  try {
    await started.fastForward(() => started.isReady)
    for (const command of server.description.fill!(workspace))
      await runCommand(server, workspace.data, asTool(server, command), (client, owner) =>
        new DataLoad({ server: started, client, command, owner, limitMs }).run(),
      )
    await started.stop()
  } finally {
    await started.kill()
  }
}

/** Returns the folder with the first data, and makes it if it is new. */
export async function initialData(server: InstalledServer, driver: Driver, limitMs: number): Promise<string> {
  const { description, directory } = server
  if (description.data !== undefined) return resolve(directory, description.data)
  const anywhere: ServerPlace = { data: '/data', socket: join('/', description.socket), directory }
  const fill: readonly LoadCommand[] = description.fill?.(anywhere) ?? []
  const created = await cachedTemplate(server, [description.create?.(anywhere)], '', async workspace => {
    for (const command of description.create?.(workspace) ?? [])
      await runCommand(server, workspace.data, asTool(server, command))
  })
  if (fill.length === 0) return created
  const versions = fill.map(({ sources }) => (sources ? sources.version : ''))
  const version = versions.includes(undefined) ? undefined : versions.join(' ')
  const commands = fill.map(({ program, args, input, bytes }) => [
    program,
    args,
    input,
    bytes && hashOf(bytes),
  ])
  return cachedTemplate(server, [created, commands, description.args(anywhere)], version, async workspace => {
    await copyData(server, created, workspace)
    await driver.selfLimited(fillData(server, workspace, limitMs))
  })
}
