# Gives a new cluster something of everything that the page shows.
set -e
cat > site.yaml <<END
storage_pools:
- {name: data, driver: dir, members: {node1: {source: /srv/a}, node2: {source: /srv/b}, node3: {source: /srv/c}}}
networks:
- {name: front, description: The bridge of the web servers, config: {ipv4.address: 10.77.0.1/24, ipv6.address: none}}
projects:
- {name: shop, config: {features.images: false}}
profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}
    eth0: {type: nic, name: eth0, network: front}
- {name: web, config: {limits.cpu: "2", limits.memory: 1GiB}}
- {name: till, project: shop, description: "<script>alert(1)</script>"}
END
seedbed apply site.yaml

mkdir -p image/rootfs/etc fleet
printf 'architecture: %s\ncreation_date: 1700000000\n' "$(uname -m)" > image/metadata.yaml
tar -cf image.tar -C image metadata.yaml rootfs
seedbed image import image.tar --alias base
seedbed launch base web-1 --target node2
seedbed storage volume create data uploads --target node3

echo 'profiles: [{name: batch, config: {limits.cpu: "1"}}]' > fleet/batch.yaml
seedbed source add fleet --path "$PWD/fleet"
seedbed source sync fleet

cat > next.yaml <<END
networks:
- {name: back, config: {ipv4.address: 10.78.0.1/24, ipv6.address: none}}
profiles:
- {name: db, config: {limits.memory: 8GiB}}
END
seedbed plan next.yaml --save database > plan.txt || [ $? = 2 ]
seedbed profile set web limits.cpu=8
