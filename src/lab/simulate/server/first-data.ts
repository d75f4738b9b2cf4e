/** The data with which a server begins in each seed. It is made once in a process, and then copied. */
import { createHash } from 'node:crypto'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { START_WALL_MS } from '../../sim/machine.ts'
import { refuse } from '../options.ts'
import { ServerChild } from './child.ts'
import type { InstalledServer, ServerCommand, ServerPlace } from './description.ts'
import { ServerProcess } from './server-process.ts'
import { makePlace, privateFolder, removeFolder } from './workspace.ts'

const TEMPLATES_MAX = 100
const START_TIME = { wallUs: START_WALL_MS * 1_000, monotonicUs: 1e6 }

/** Folders with data, by a hash of the commands that made them. */
const templates = new Map<string, string>()
let templateCount = 0

/** @param meanwhile - called again and again while the command runs */
async function runCommand(
  server: InstalledServer,
  cwd: string,
  { program, args, input }: ServerCommand,
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const child = new ServerChild(server, [program, ...args], { cwd, input })
  try {
    while (meanwhile && child.isAlive) await meanwhile().then(() => sleep(1))
    const code = await child.exit
    if (code === 0) return
    const hint = code === 126 && server.owner ? `\nInstall it where user ${server.owner.uid} can run it.` : ''
    throw new Error(`${program} failed (${code}):\n${child.takeOutput().slice(-2_000).trim()}${hint}`)
  } finally {
    await child.kill()
  }
}

const asTool = ({ tools }: InstalledServer, command: ServerCommand): ServerCommand => ({
  ...command,
  program: resolve(tools, command.program),
})

export const copyData = (server: InstalledServer, from: string, { data }: ServerPlace): Promise<void> =>
  runCommand(server, data, { program: 'cp', args: ['-RLp', `${from}/.`, data] })

/** Makes a folder with data that lasts as long as this process. */
export async function newTemplate(
  server: InstalledServer,
  make: (place: ServerPlace) => Promise<void>,
): Promise<string> {
  if (templateCount === TEMPLATES_MAX)
    refuse(`a process prepares at most ${TEMPLATES_MAX} sets of data: let a host add the data of each seed`)
  const place = makePlace(privateFolder(`data.${++templateCount}`), server)
  try {
    await make(place)
  } catch (error) {
    removeFolder(dirname(place.data))
    throw error
  }
  return place.data
}

async function cachedTemplate(
  server: InstalledServer,
  recipe: unknown[],
  make: (place: ServerPlace) => Promise<void>,
): Promise<string> {
  const text = JSON.stringify([server.program, server.owner, server.description.env, recipe])
  const key = createHash('sha256').update(text).digest('hex')
  if (!templates.has(key)) templates.set(key, await newTemplate(server, make))
  return templates.get(key)!
}

async function fillData(server: InstalledServer, place: ServerPlace, limitMs: number): Promise<void> {
  const started = new ServerProcess({ server, place, seed: 'fill', time: START_TIME, limitMs, log() {} })
  try {
    await started.hurry(() => started.isReady)
    for (const command of server.description.fill!(place))
      await runCommand(server, place.data, asTool(server, command), () => started.turn())
    await started.stop()
  } finally {
    await started.kill()
  }
}

/** Returns the folder with the first data, and makes it if it is new. */
export async function firstData(server: InstalledServer, limitMs: number): Promise<string> {
  const { description, directory } = server
  if (description.data !== undefined) return resolve(directory, description.data)
  const anywhere: ServerPlace = { data: '/data', socket: join('/', description.socket), directory }
  const created = await cachedTemplate(server, [description.create?.(anywhere)], async place => {
    for (const command of description.create?.(place) ?? [])
      await runCommand(server, place.data, asTool(server, command))
  })
  const fill = description.fill?.(anywhere) ?? []
  if (fill.length === 0) return created
  return cachedTemplate(server, [created, fill, description.args(anywhere)], async place => {
    await copyData(server, created, place)
    await fillData(server, place, limitMs)
  })
}
