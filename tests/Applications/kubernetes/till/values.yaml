image: till:1
nodePort: 30100
