/** Advice from `putnext run` for programs that are not run by Node.js. Only Node.js gets the stack's sockets. */
import { closeSync, openSync, readSync, realpathSync } from 'node:fs'
import { basename } from 'node:path'
import { findProgram } from '../../../stack/host/privilege.ts'

/** Bytes read from a script to find the name of its interpreter. */
const FIRST_LINE_BYTES = 256
const NODE = /^node/
/** Programs that launch other programs, which may be Node.js programs. */
const LAUNCHERS = new Set(
  [
    'sh bash dash zsh ksh fish ash busybox env make ninja time timeout nice nohup setsid sudo doas su runuser setpriv',
    'strace ltrace gdb xargs script watch stdbuf taskset chrt ionice flock unshare nsenter tini dumb-init entr',
  ]
    .join(' ')
    .split(' '),
)

/**
 * @param program - as given on the command line
 * @returns false if the program does not run on Node and probably starts nothing that does
 */
export function isForNode(program: string): boolean {
  const path = program.includes('/') ? program : findProgram([program])
  // If the program is missing, running it will report that.
  if (path === null || LAUNCHERS.has(basename(program))) return true
  try {
    const runner = interpreterOf(path) ?? basename(realpathSync(path))
    return NODE.test(runner) || LAUNCHERS.has(runner)
  } catch {
    return true
  }
}

/** @returns null if the program is not a script */
function interpreterOf(path: string): string | null {
  const bytes = Buffer.alloc(FIRST_LINE_BYTES)
  const file = openSync(path, 'r')
  try {
    readSync(file, bytes)
  } finally {
    closeSync(file)
  }
  const [first] = bytes.toString('latin1').split('\n')
  if (!first!.startsWith('#!')) return null
  const names = first!
    .slice(2)
    .trim()
    .split(/\s+/)
    .map(word => basename(word))
  // In "#!/usr/bin/env -S node --flag", the interpreter follows env and its options.
  return (names[0] === 'env' ? names.slice(1).find(word => !/^-|=/.test(word)) : names[0]) ?? null
}

/** @param sockets - where a non-Node program's sockets are opened */
export function runAdvice(program: string, node: string, sockets: 'none' | 'namespace'): string {
  const name = basename(program)
  const socks = `putnext socks ${node} -- ${name} ...`
  return sockets === 'none'
    ? `${name} is not a Node.js program, so it has no network. To give it this machine's network, add --host-network. To connect through the node's own stack: ${socks}`
    : `${name} is not a Node.js program, so it uses Linux's TCP and UDP, as with putnext lab exec. Its packets still pass through the node's stack. To use the stack's TCP: ${socks}`
}
