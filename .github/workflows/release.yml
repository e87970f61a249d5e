name: Release

# Whoever can push a branch or a tag can run a changed copy of this file there. Such a run can't get
# an attestation for refs/heads/main, and that is what SECURITY.md tells users to demand.
# CONTRIBUTING.md lists the repository's settings that this relies on.
on: workflow_dispatch

permissions: {}

# With this shell, a command that fails in a pipe fails its step.
defaults:
  run:
    shell: bash

jobs:
  guard:
    name: Check the branch and the settings
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      actions: read
    steps:
      # GitHub would create a missing environment without protection, and publish at once.
      - name: Refuse another branch, or an environment without a reviewer
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          if [[ $GITHUB_REF != refs/heads/main ]]; then
            echo "A release comes only from main, but this run is for $GITHUB_REF."
            exit 1
          fi
          reviewers='.protection_rules[] | select(.type == "required_reviewers") | .reviewers[]'
          if ! gh api "repos/$GITHUB_REPOSITORY/environments/release" | jq --exit-status "$reviewers" > /dev/null; then
            echo 'The environment "release" must exist, and require a reviewer. See CONTRIBUTING.md.'
            exit 1
          fi

  ci:
    name: CI
    needs: guard
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml

  image:
    name: Image
    needs: guard
    permissions:
      contents: read
    uses: ./.github/workflows/image.yml

  pack:
    name: Pack
    needs: guard
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
    outputs:
      digest: ${{ steps.pack.outputs.digest }}
      tag: ${{ steps.version.outputs.tag }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # This job restores no cache, so nothing from another run gets into the package.
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - name: Compare the version with the changelog
        id: version
        run: |
          version=$(node --print "require('./package.json').version")
          if ! grep --quiet "^## $version ([0-9-]*)$" CHANGELOG.md; then
            echo "CHANGELOG.md needs the heading \"## $version (YYYY-MM-DD)\"."
            exit 1
          fi
          echo "tag=v$version" >> "$GITHUB_OUTPUT"
      - name: Pack
        id: pack
        run: |
          scripts/pack-release.sh "$RUNNER_TEMP/release"
          cd "$RUNNER_TEMP/release"
          digest=$(find . ! -type d -print0 | sort -z | xargs -0 sha256sum | sha256sum)
          echo "digest=$digest" >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  # Only this job can sign and write, so it runs no code from the repository or from npm.
  publish:
    name: Attest and publish
    needs: [ci, image, pack]
    # The job waits here until one of this environment's reviewers approves it.
    environment: release
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      # Every job of this run can replace an artifact, but none can change another job's output.
      - name: Check that these are the files that were packed
        env:
          DIGEST: ${{ needs.pack.outputs.digest }}
        run: |
          digest=$(find . ! -type d -print0 | sort -z | xargs -0 sha256sum | sha256sum)
          test "$digest" = "$DIGEST"
      # This fails if the tag exists. "gh release create" would take it, whatever commit it names.
      - name: Tag the commit that was packed
        env:
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ needs.pack.outputs.tag }}
        run: gh api "repos/$GITHUB_REPOSITORY/git/refs" --raw-field "ref=refs/tags/$TAG" --raw-field "sha=$GITHUB_SHA"
      - uses: actions/attest-build-provenance@v4
        id: attest
        with:
          subject-checksums: SHA256SUMS
      - name: Create the release
        env:
          BUNDLE: ${{ steps.attest.outputs.bundle-path }}
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          TAG: ${{ needs.pack.outputs.tag }}
        run: |
          cp "$BUNDLE" provenance.sigstore.json
          gh release create "$TAG" --verify-tag --title "$TAG" \
            --notes 'CHANGELOG.md lists the changes, and SECURITY.md says how to verify these files.' \
            cloudhsm-lockstep-* SHA256SUMS provenance.sigstore.json
