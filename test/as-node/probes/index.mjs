// Collects the probes of all files `*.probes.mjs` in this folder.
import { readdirSync } from 'node:fs'

/** The probes by their titles, each of which begins with the name of its file. */
export const PROBES = new Map()

const files = readdirSync(new URL('.', import.meta.url)).filter(file => file.endsWith('.probes.mjs'))
for (const file of files.sort())
  for (const probe of (await import(`./${file}`)).default) {
    const title = `${file.replace('.probes.mjs', '')}: ${probe.title}`
    if (PROBES.has(title)) throw new Error(`two probes have the title "${title}"`)
    PROBES.set(title, { ...probe, title })
  }
