/** All services of a node, by their keys in node files. They start in this order, and end in the reverse. */

import { app } from './app/declaration.ts'
import { authority } from './authority/declaration.ts'
import { balancer } from './balancer/declaration.ts'
import { boot } from './boot/declaration.ts'
import { centre } from './centre/declaration.ts'
import { consoleService } from './console/declaration.ts'
import { election } from './election/declaration.ts'
import { etcd } from './etcd/declaration.ts'
import { files } from './files/declaration.ts'
import { iperf } from './iperf/declaration.ts'
import { jobs } from './jobs/declaration.ts'
import { mapreduce } from './mapreduce/declaration.ts'
import { member } from './member/declaration.ts'
import { metrics } from './metrics/declaration.ts'
import { programs } from './moving/declaration.ts'
import { names } from './naming/declaration.ts'
import { dns } from './naming/dns/declaration.ts'
import { nfs } from './nfs/declaration.ts'
import { own } from './own/declaration.ts'
import { rpcbind } from './rpcbind/declaration.ts'
import { chargen, discard, echo } from './small/declaration.ts'
import { store } from './store/declaration.ts'
import { view } from './view/declaration.ts'
import { witness } from './witness/declaration.ts'

export const SERVICES = {
  echo,
  discard,
  chargen,
  files,
  iperf,
  authority,
  rpcbind,
  witness,
  store,
  etcd,
  election,
  nfs,
  names,
  dns,
  member,
  mapreduce,
  jobs,
  programs,
  balancer,
  centre,
  console: consoleService,
  boot,
  view,
  metrics,
  own,
  app,
}
