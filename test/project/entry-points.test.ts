/** The exports of each entry point, and the files that a program loads by importing it. */
import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { typeEntries } from '../../scripts/project/build/types.mjs'
import { codeOnly, readSource } from '../../scripts/project/check/source-text.mjs'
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

  it('putnext/node has the features, and loads no command or benchmark', () => {
    const files = [...filesBehind('src/entry/node.ts')]
    expect(files).toEqual(
      expect.arrayContaining(['src/entry/features.ts', 'src/features/audit/rpc-describer.ts']),
    )
    expect(files.filter(path => /\/(bench|cli)\//.test(path))).toEqual([])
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
