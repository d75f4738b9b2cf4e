/** The page of fleets has three independent parts. Each has a test file, so that they can run side by side. */
import type { Page } from './shell.ts'

const PARTS = {
  tour: ['A tour of a hundred nodes'],
  consoles: ['Remote consoles', 'Power control'],
  boot: ['Network boot (PXE)', 'Boot a machine'],
}

export const fleetPart = (name: keyof typeof PARTS): Pick<Page, 'path' | 'sections' | 'only'> => ({
  path: 'docs/operation/centre.md',
  sections: Object.values(PARTS).flat(),
  only: PARTS[name],
})
