/** The page of cluster services has independent parts. Each has a test file, so that they can run side by side. */
import type { Page } from './shell.ts'

const PARTS = {
  jobs: ['Jobs', 'Share work among members'],
  naming: ['Service discovery', 'Move a service'],
  farm: ['Load balancing'],
  files: ['Files over NFS'],
}

export const servicesPart = (name: keyof typeof PARTS): Pick<Page, 'path' | 'sections' | 'only'> => ({
  path: 'docs/distributed/cluster-services.md',
  sections: Object.values(PARTS).flat(),
  only: PARTS[name],
})
