/** Reads the source map of a script. */
import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { pathToFileURL } from 'node:url'

const MAP_COMMENT = /\/\/[#@] sourceMappingURL=(\S+)\s*$/

/**
 * @param text - the script, whose last comment holds or names the map
 * @param given - a map to use in place of that one
 * @returns the map, and the base of its paths
 */
export function readSourceMap(file: string, text: string, given?: unknown): [SourceMap, URL] | null {
  let map = given
  let url = pathToFileURL(file)
  const link = map ? undefined : MAP_COMMENT.exec(text)?.[1]
  try {
    if (link?.startsWith('data:')) map = `${Buffer.from(link.slice(link.indexOf(',') + 1), 'base64')}`
    else if (link) {
      url = new URL(link, url)
      map = readFileSync(url, 'utf8')
    }
    return map ? [new SourceMap(typeof map === 'string' ? JSON.parse(map) : map), url] : null
  } catch {
    // Node, too, ignores a map that is missing or broken.
    return null
  }
}
