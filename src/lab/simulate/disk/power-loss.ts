/** Lets a mirror lose its power, and writes the outcome back to the real folder. */
import fs from 'node:fs'
import { relative } from 'node:path'
import type { Random } from '../../../stack/base/prng.ts'
import type { FolderMirror, MirrorEntry } from './mirror.ts'

const { chmodSync, linkSync, mkdirSync, rmdirSync, symlinkSync, unlinkSync, writeFileSync } = fs

/**
 * @param random - null to lose all unsynced data
 * @returns a phrase for each path that has changed
 */
export function losePower(mirror: FolderMirror, random: Random | null): string[] {
  mirror.compare(mirror.root, 'mirrored', false)
  const before = mirror.list()
  const contents = new Map([...before.values()].map(entry => [entry, entry.content()]))
  mirror.losePower(random)
  const after = mirror.list()

  const lossAt = (path: string): string | undefined => {
    const [was, is] = [before.get(path), after.get(path)]
    if (!was || !is) return was ? 'is gone' : 'is back'
    if (was.kind === 'folder' && is.kind === 'folder') return undefined
    if (was !== is) return 'is an earlier file again'
    if (!is.isMirrored || is.content().equals(contents.get(is)!)) return undefined
    const { length } = contents.get(is)!
    return is.size === length ? 'lost writes' : `lost writes (${is.size} bytes, was ${length})`
  }
  // Sorting puts folders before their contents.
  const paths = [...new Set([...before.keys(), ...after.keys()])].sort()
  const lost = new Set(paths.filter(lossAt))

  for (const [path, { kind }] of [...before].reverse())
    if (lost.has(path)) (kind === 'folder' ? rmdirSync : unlinkSync)(path)
  mkdirSync(mirror.root, { recursive: true })
  const intactPaths = new Map([...after].flatMap(([path, entry]) => (lost.has(path) ? [] : [[entry, path]])))
  for (const [path, entry] of after) {
    if (!lost.has(path)) continue
    create(path, entry, intactPaths.get(entry))
    intactPaths.set(entry, path)
  }
  return [...lost].map(path => `${relative(mirror.root, path)} ${lossAt(path)}`)
}

/** @param linkTarget - another name that the entry has already */
function create(path: string, entry: MirrorEntry, linkTarget: string | undefined): void {
  if (entry.kind === 'link') return symlinkSync(entry.content(), path)
  if (entry.kind === 'folder') mkdirSync(path)
  else if (linkTarget !== undefined) linkSync(linkTarget, path)
  else writeFileSync(path, entry.content())
  chmodSync(path, entry.mode)
}
