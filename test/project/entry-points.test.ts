/** What a program loads that imports one entry point: the files behind it, types left out. */
import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { codeOnly, readSource } from '../../scripts/project/source-text.mjs'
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
  it('the stack of its own comes with all of TCP', () => {
    expect(filesBehind('src/inet/index.ts')).toContain('src/inet/tcp/receive/input.ts')
  })

  it.each([
    ['putnext/rpc', 'src/rpc/index.ts', 'src/rpc/client-engine.ts'],
    ['putnext/kernel', 'src/kernel/index.ts', 'src/kernel/tcp-driver.ts'],
    ['putnext/ipc', 'src/ipc/index.ts', 'src/ipc/socket-channel.ts'],
    ['putnext/dgram', 'src/socket/index.ts', 'src/socket/endpoint.ts'],
    ['putnext/net', 'src/socket/net.ts', 'src/socket/net-socket.ts'],
  ])('%s loads nothing of the stack', (_, entry, one) => {
    const files = [...filesBehind(entry)]
    expect(files).toContain(one)
    expect(files.filter(path => path.startsWith('src/inet/'))).toEqual([])
  })
})
