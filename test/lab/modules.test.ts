/** Modules of a user's own in a lab file: loaded, pushed, and there again when a node starts anew. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const compiled = existsSync(CLI) ? '' : 'dist is not built'
const reason = missing('shim', 'namespaces', 'tun') || compiled

let state = NO_STATE

function putnext(...args: string[]): { code: number; text: string } {
  return run('env', [`PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, CLI, ...args])
}

describe.skipIf(reason !== '')(titleWithSkipReason('lab: modules of its file', reason), () => {
  beforeEach(() => {
    state = temporaryState()
  })
  afterEach(() => {
    putnext('lab', 'prune', '--all')
    state.remove()
  })

  it('a node that was killed has its modules again', () => {
    const path = (name: string): string => join(state.path, name)
    for (const name of ['hop', 'jump'])
      expect(putnext('module', 'new', name, path(name))).toMatchObject({ code: 0 })
    mkdirSync(path('node_modules'), { recursive: true })
    renameSync(path('jump'), path('node_modules/jump'))
    const text = `version: 1
name: pnmod
modules: [./hop/hop.mjs]
autopush: { tcp: [hop] }
nodes:
  a: { modules: [{ jump: { every: 5 } }, hop], services: [echo] }
  b:
`
    writeFileSync(path('lab.yaml'), text)
    expect(putnext('lab', 'up', path('lab.yaml'))).toMatchObject({ code: 0 })
    const modules = (node: string): unknown => {
      const { streams } = JSON.parse(putnext('plumb', `pnmod/${node}`, 'show', '--all', '--json').text).result
      return streams.map((stream: { name: string; instances: { label: string; settings: unknown }[] }) => [
        stream.name,
        ...stream.instances.slice(1, -1).map(({ label }) => label),
      ])
    }
    const ofA = modules('a')
    expect(ofA).toContainEqual(['self', 'jump', 'hop'])
    expect(ofA).toContainEqual(['tcp:[::]:7', 'hop'])
    expect(modules('b')).toContainEqual(['self'])
    expect(putnext('lab', 'fault', 'restart', 'pnmod/a')).toMatchObject({ code: 0 })
    expect(modules('a')).toEqual(ofA)
  })

  it('lab up names a module that has stopped its link', () => {
    const path = (name: string): string => join(state.path, name)
    const module = `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({ name: 'wall', open: () => null, up() { throw new Error('a bug') } })`
    writeFileSync(path('wall.mjs'), module)
    writeFileSync(path('lab.yaml'), 'version: 1\nname: pnstop\nnodes:\n  a: { modules: [./wall.mjs] }\n')
    const { code, text } = putnext('lab', 'up', path('lab.yaml'))
    expect(text).toMatch(
      /a is not reachable: the module wall failed on self at \S*wall.mjs:2, so self is stopped/,
    )
    expect(code).toBe(1)
  })

  it('a module shares the classes of its node', () => {
    const path = (name: string): string => join(state.path, name)
    const module = `import { writeFileSync } from 'node:fs'
import { putnext, Stream } from 'putnext/streams'
export default {
  name: 'same',
  hiwat: 65536,
  lowat: 16384,
  open: q => writeFileSync(${JSON.stringify(path('answer'))}, String(q.stream instanceof Stream)) ?? null,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext },
}
`
    writeFileSync(path('same.mjs'), module)
    const lab = 'version: 1\nname: pnsame\nmodules: [./same.mjs]\nnodes:\n  a: { modules: [same] }\n'
    writeFileSync(path('lab.yaml'), lab)
    expect(putnext('lab', 'up', path('lab.yaml'))).toMatchObject({ code: 0 })
    expect(readFileSync(path('answer'), 'utf8')).toBe('true')
  })
})
