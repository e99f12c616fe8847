#!/bin/bash
# What an operator gives `cheops profile try`: search.sh ADDRESS NAME creates, changes, lists and deletes a key and an index.
exec node "$(dirname "$0")/search.cjs" "http://$1" "
  const key = await client.createKey({ name: '$2', actions: ['search'], indexes: ['*'], expiresAt: null });
  await client.updateKey(key.uid, { description: 'all tills' });
  await client.getKeys();
  await client.deleteKey(key.uid);

  const index = client.index('$2');
  await done(client.createIndex('$2', { primaryKey: 'id' }));
  await done(index.addDocuments([{ id: 1, name: 'tea' }, { id: 2, name: 'mate' }]));
  await done(index.updateSettings({ stopWords: ['the'] }));
  await index.search('tea');
  await client.getRawIndexes();
  await done(index.deleteDocument(1));
  await done(client.deleteIndex('$2'));"
