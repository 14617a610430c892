```yaml
profiles:
- name: web
```
