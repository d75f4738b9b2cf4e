/** All services of a node, by their keys in node files. They start in this order, and end in the reverse. */

import { authority } from '../../distributed/service/authority/declaration.ts'
import { balancer } from '../../distributed/service/balancer/declaration.ts'
import { boot } from '../../distributed/service/boot/declaration.ts'
import { centre } from '../../distributed/service/centre/declaration.ts'
import { consoleService } from '../../distributed/service/console/declaration.ts'
import { election } from '../../distributed/service/election/declaration.ts'
import { etcd } from '../../distributed/service/etcd/declaration.ts'
import { jobs } from '../../distributed/service/jobs/declaration.ts'
import { mapreduce } from '../../distributed/service/mapreduce/declaration.ts'
import { member } from '../../distributed/service/member/declaration.ts'
import { programs } from '../../distributed/service/moving/declaration.ts'
import { names } from '../../distributed/service/naming/declaration.ts'
import { dns } from '../../distributed/service/naming/dns/declaration.ts'
import { nfs } from '../../distributed/service/nfs/declaration.ts'
import { rpcbind } from '../../distributed/service/rpcbind/declaration.ts'
import { store } from '../../distributed/service/store/declaration.ts'
import { witness } from '../../distributed/service/witness/declaration.ts'
import { view } from '../../tools/view/service/declaration.ts'
import { app } from './app/declaration.ts'
import { files } from './files/declaration.ts'
import { iperf } from './iperf/declaration.ts'
import { metrics } from './metrics/declaration.ts'
import { own } from './own/declaration.ts'
import { chargen, discard, echo } from './small/declaration.ts'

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
