/** The page that shows a directory which has no index page of its own. */

import type { Dir } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { dateAndTime, sizeText } from '../../../stack/base/text/quantities.ts'

interface ListingEntry {
  readonly name: string
  readonly directory: boolean
  /** File size; 0 for a directory. */
  readonly bytes: number
  readonly modifiedMs: number
}

/** Maximum entries in a listing. A longer listing is truncated, with a notice. */
const LISTING_ENTRIES_MAX = 5_000

/** Lists the entries of a directory: directories first, then by name. */
export async function readListing(
  directory: Dir,
  path: string,
  showHidden: boolean,
): Promise<{ entries: ListingEntry[]; cut: boolean }> {
  const entries: ListingEntry[] = []
  let cut = false
  for await (const { name } of directory) {
    if (name.startsWith('.') && !showHidden) continue
    if (entries.length === LISTING_ENTRIES_MAX) {
      cut = true
      break
    }
    // Omit entries that have vanished, or are neither file nor directory: they could not be fetched.
    const found = await stat(join(path, name)).catch(() => null)
    if (found === null || !(found.isFile() || found.isDirectory())) continue
    const directory = found.isDirectory()
    entries.push({ name, directory, bytes: directory ? 0 : found.size, modifiedMs: found.mtimeMs })
  }
  const order = (a: ListingEntry, b: ListingEntry): number =>
    Number(b.directory) - Number(a.directory) || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)
  return { entries: entries.sort(order), cut }
}

const ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}
const escapeHtml = (text: string): string => text.replace(/[&<>"']/g, character => ESCAPES[character]!)

const STYLE =
  'body{font:15px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem;color-scheme:light dark}' +
  'table{border-collapse:collapse;width:100%}td,th{padding:.2rem .6rem;text-align:left}td+td,th+th{text-align:right;white-space:nowrap}' +
  'tr:hover td{background:#8882}a{text-decoration:none}a:hover{text-decoration:underline}'

/** @param names - the decoded path segments */
export function listingPage(
  names: readonly string[],
  entries: readonly ListingEntry[],
  cut: boolean,
): string {
  const title = escapeHtml(`/${names.map(name => `${name}/`).join('')}`)
  const up = names.length === 0 ? [] : ['<tr><td><a href="../">../</a></td><td></td><td></td></tr>']
  const rows = entries.map(({ name, directory, bytes, modifiedMs }) => {
    const slash = directory ? '/' : ''
    const link = `<a href="./${encodeURIComponent(name)}${slash}">${escapeHtml(name)}${slash}</a>`
    const when = dateAndTime(modifiedMs)
    return `<tr><td>${link}</td><td>${directory ? '' : sizeText(bytes)}</td><td>${when}</td></tr>`
  })
  const note = cut ? `<p>Only ${LISTING_ENTRIES_MAX} entries are shown.</p>` : ''
  return (
    `<!doctype html>\n<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>${title}</title>` +
    `<style>${STYLE}</style></head>\n<body><h1>${title}</h1>\n<table><tr><th>name</th><th>size</th><th>changed (UTC)</th></tr>\n` +
    `${[...up, ...rows].join('\n')}\n</table>${note}\n</body></html>\n`
  )
}
