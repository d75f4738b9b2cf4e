/** The exports of each entry point, and the files that a program loads by importing it. */
import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { typeEntries } from '../../scripts/project/build/types.mjs'
import { codeOnly, filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'
import { COMMANDS, INTERNAL_COMMANDS } from '../../src/entry/commands.ts'
import { ROOT } from './tree.ts'

/** A statement that is there at run time too; the specifier's text is blank in it. */
const LOADS = /^(?:import|export)\b(?!\s+type\b)[^'=(]*'( *)'/gm

function filesBehind(entry: string): Set<string> {
  const found = new Set([entry])
  for (const path of found) {
    const source = readSource(ROOT, path)
    for (const match of codeOnly(source).matchAll(LOADS)) {
      const end = match.index + match[0].length - 1
      const specifier = source.slice(end - match[1]!.length, end)
      if (specifier.startsWith('.')) found.add(posix.join(posix.dirname(path), specifier))
    }
  }
  return found
}

/** An import that is there at run time, or an `import()` that does not follow a call of `loadPlugins`. */
const REACHES =
  /^(?:import|export)\b(?! type\b)[^'=(]*'(\.[^']*)'|(?<!typeof )import\((?<!loadPlugins\?\.\(\)\n.*)'(\.[^']*)'\)/gm

function filesReached(starts: readonly string[]): string[] {
  const found = new Set(starts)
  for (const path of found)
    for (const [, atOnce, onDemand] of readSource(ROOT, path).matchAll(REACHES))
      found.add(posix.join(posix.dirname(path), atOnce ?? onDemand!))
  return [...found]
}

/** Finds the files that a command's `load` imports, by the table that has the same `import()`. */
function lightCommandFiles(): string[] {
  const tables = filesUnder(ROOT, 'src', /-commands\.ts$/).map(path => ({
    path,
    source: readSource(ROOT, path),
  }))
  const light = [...COMMANDS, ...INTERNAL_COMMANDS].filter(({ isLight }) => isLight)
  return light.flatMap(({ name, load }) => {
    // Vitest's own module runner rewrites a specifier to a path from the root.
    const files = (String(load).match(/[./][\w./-]+\.ts/g) ?? []).flatMap(specifier =>
      specifier.startsWith('/src/')
        ? [specifier.slice(1)]
        : tables
            .filter(({ source }) => source.includes(`import('${specifier}')`))
            .map(({ path }) => posix.join(posix.dirname(path), specifier)),
    )
    expect(files, name).not.toEqual([])
    return files
  })
}

it('light commands reach no code that reads the plug-ins of nodes, unless they load them first', () => {
  const files = filesReached(lightCommandFiles())
  expect(files).toContain('src/node/control/client.ts')
  const reads = /^import \{[^}]*\b(givenPlugins|fromPlugins|whenGiven)\b/m
  expect(files.filter(path => reads.test(readSource(ROOT, path)))).toEqual([])
})

it('"node run" reaches no code that reads the hooks for labs, unless it loads them first', () => {
  expect(COMMANDS.filter(({ needsNoLab }) => needsNoLab).map(({ name }) => name)).toEqual(['node run'])
  const files = filesReached(['src/tools/cli/node/node-run.ts'])
  expect(files).toContain('src/node/node.ts')
  const reads = /\b(labPlugins|labCertifier|fromPlugins)\(/
  expect(files.filter(path => path.startsWith('src/lab/') && reads.test(readSource(ROOT, path)))).toEqual([])
})

describe('entry points', () => {
  it('name their exports one by one, so that nothing is released by accident', () => {
    const sources = typeEntries(JSON.parse(readSource(ROOT, 'package.json'))).map(path =>
      path.replace(/^dist(.*)\.d\.ts$/, 'src$1.ts'),
    )
    expect(sources).toContain('src/entry/lab.ts')
    const hasStar = (path: string): boolean =>
      /\bexport\s*(type\s*)?\*/.test(codeOnly(readSource(ROOT, path)))
    expect(sources.filter(hasStar)).toEqual([])
  })

  it('putnext/node has its plug-ins, and reaches no command or benchmark, not even on demand', () => {
    const files = filesReached(['src/entry/node.ts'])
    expect(files).toEqual(
      expect.arrayContaining(['src/entry/plugins.ts', 'src/features/audit/ticket-signer.ts']),
    )
    expect(files.filter(path => /^src\/(tools|features\/[^/]+)\/(bench|cli)\//.test(path))).toEqual([])
  })

  it('the stack of its own comes with all of TCP', () => {
    expect(filesBehind('src/stack/inet/index.ts')).toContain('src/stack/inet/tcp/receive/input.ts')
  })

  it.each([
    ['putnext/rpc', 'src/distributed/rpc/index.ts', 'src/distributed/rpc/client/engine.ts'],
    ['putnext/kernel', 'src/stack/kernel/index.ts', 'src/stack/kernel/tcp-driver.ts'],
    ['putnext/ipc', 'src/stack/ipc/index.ts', 'src/stack/ipc/socket-channel.ts'],
    ['putnext/dgram', 'src/stack/socket/index.ts', 'src/stack/socket/endpoint.ts'],
    ['putnext/net', 'src/stack/socket/net/net.ts', 'src/stack/socket/net/socket.ts'],
  ])('%s loads nothing of the stack', (_, entry, one) => {
    const files = [...filesBehind(entry)]
    expect(files).toContain(one)
    expect(files.filter(path => path.startsWith('src/stack/inet/'))).toEqual([])
  })
})
