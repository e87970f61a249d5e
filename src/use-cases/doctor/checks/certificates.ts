import { issuerFiles } from '../../../domain/certificate-files.js'
import { type Cluster, showCluster } from '../../../domain/cluster.js'
import { isSimulator } from '../../../domain/simulator-endpoint.js'
import type { Check } from '../check.js'
import { type Finding, failedBy, failure, ok, skipped, warning } from '../finding.js'
import type { FoundCertificate, Host } from '../host.js'

/** A new one is signed by people, and brought to every host. */
const SOON_MS = 30 * 24 * 3_600_000

/** Whether the certificates that HSMs are known by can be read, are valid today, and are those of these clusters. */
export const checkCertificates: Check = async ({ job, host, found }) => {
  const { clusters, utility } = await found
  const config = utility === null ? null : await host.clientConfig(utility).catch(() => null)
  const files = issuerFiles(
    config,
    clusters.map(({ clusterId }) => clusterId),
  )
  return Promise.all(
    files.map(async ({ path, isDefault, clusterIds }) => {
      if (isDefault && isSimulator(job.scope.endpointUrl) && (await host.place(path)).mode === null) {
        return skipped(path, 'is not there, and a simulator needs none')
      }
      const own = clusters.filter(({ clusterId }) => clusterIds.includes(clusterId))
      return host.certificates(path).then(
        (certificates) => judge(path, certificates, own, host),
        (error: unknown) => failedBy(path, error),
      )
    }),
  )
}

const judge = (
  path: string,
  certificates: readonly FoundCertificate[],
  clusters: readonly Cluster[],
  { now }: Host,
): Finding => {
  const today = now().getTime()
  const day = (date: Date) => date.toISOString().slice(0, 10)
  const late = certificates.find(({ validTo }) => validTo.getTime() <= today)
  if (late !== undefined) return failure(path, `has expired on ${day(late.validTo)}`, REPLACE)
  const early = certificates.find(({ validFrom }) => validFrom.getTime() > today)
  if (early !== undefined) {
    return failure(path, `is not valid before ${day(early.validFrom)}`, ['compare the clock of this machine: date -u'])
  }
  const strangers = clusters.filter(
    ({ certificate: pem }) => pem !== undefined && !certificates.some((one) => one.vouchesFor(pem)),
  )
  if (strangers.length > 0) {
    return failure(path, `has not issued the certificate that AWS shows of ${strangers.map(showCluster).join(', ')}`, [
      ...REPLACE,
      ...strangers.map(
        ({ clusterId, region }) =>
          `aws cloudhsmv2 describe-clusters --region ${region} --filters clusterIds=${clusterId} --query 'Clusters[0].Certificates.ClusterCertificate' --output text`,
      ),
    ])
  }
  const end = certificates.map(({ validTo }) => validTo).sort((a, b) => a.getTime() - b.getTime())[0] as Date
  if (end.getTime() - today < SOON_MS) return warning(path, `expires on ${day(end)}`, REPLACE)
  const shown = clusters.filter(({ certificate }) => certificate !== undefined)
  const whose = shown.length === 0 ? '' : `has issued that of ${shown.map(showCluster).join(', ')}; `
  return ok(path, `${whose}valid until ${day(end)}`)
}

const REPLACE = [
  'copy the certificate that signed those of the clusters (customerCA.crt) from a host that reaches them',
]
